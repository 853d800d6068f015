"""OCF resource agents for OpenStack's services, installed on the nodes for Pacemaker.

    /usr/lib/ocf/resource.d/openstack/NAME          launcher.sh, under the name of each agent
    /usr/lib/ocf/lib/openstack/meta-data/NAME.xml   the agent's meta-data, generated at installation
    /usr/lib/ocf/lib/openstack/fournines/           this package, below it

They use only the node's python3 and its standard library. Every monitor starts a new process, so they avoid
slow imports such as dataclasses, subprocess and http.client. They import nothing else of Fournines, and
Fournines imports them only for their meta-data.

Source: the Open Cluster Framework's resource agent API 1.1.
"""
