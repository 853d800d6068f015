"""The openstack commands with which the tutorial adds a tenant."""

FIRST_TENANT = (
    "project create research",
    "user create --project research --password $password alice",
    "role add --project research --user alice member",
    "quota set --instances 20 --cores 40 --ram 102400 --gigabytes 500 --floating-ips 5 research",
)
