"""Create a TCP load balancer with a floating IP, and print that. Runs with the ``OS_*`` variables.

    python load_balancer.py NAME SUBNET MEMBER_ADDRESS PORT
"""

from __future__ import annotations

import sys

import openstack


def create(name: str, subnet_name: str, member: str, port: int) -> str:
    cloud = openstack.connect(connect_retries=10, status_code_retries=10)
    octavia, subnet = cloud.load_balancer, cloud.network.find_subnet(subnet_name)
    balancer = octavia.create_load_balancer(name=name, vip_subnet_id=subnet.id)

    def wait() -> None:
        octavia.wait_for_load_balancer(balancer.id, wait=600)

    wait()
    listener = octavia.create_listener(load_balancer_id=balancer.id, protocol="TCP", protocol_port=port)
    wait()
    pool = octavia.create_pool(listener_id=listener.id, protocol="TCP", lb_algorithm="SOURCE_IP_PORT")
    wait()
    octavia.create_member(pool, address=member, protocol_port=port, subnet_id=subnet.id)
    wait()
    return str(cloud.network.create_ip(floating_network_id=cloud.network.find_network("public").id,
                                       port_id=balancer.vip_port_id).floating_ip_address)


if __name__ == "__main__":
    print(create(sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4])))
