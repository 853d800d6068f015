"""Corosync. The manuals are those of 3.1.7."""

from .outage import GITHUB, Outage

ISSUES = f"{GITHUB}/corosync/corosync/issues"


def node(number, first="", second="", name=None, more=""):
    name = f"  name: ctl{number}\n" if name is None else name
    return (f" node {{\n{name}  nodeid: {number}\n  ring0_addr: {first or f'10.0.0.{number}'}\n"
            f"  ring1_addr: {second or f'10.0.1.{number}'}\n{more} }}\n")


def config(nodes="", totem="", quorum="", provider=" provider: corosync_votequorum\n"):
    return (f"totem {{\n version: 2\n cluster_name: a\n crypto_hash: sha256\n crypto_cipher: aes256\n"
            f"{totem}}}\nquorum {{\n{provider}{quorum}}}\n"
            f"nodelist {{\n{nodes or node(1) + node(2) + node(3)}}}\n")


BY_NAME = config("".join(node(number, f"ctl{number}") for number in (1, 2, 3)))
OUTAGES = (
    Outage("own-name-is-loopback", "COR051", "Debian's 127.0.1.1 line makes Corosync bind to the loopback",
           f"{ISSUES}/336",
           {"corosync": BY_NAME, "hosts": "127.0.0.1 localhost\n<<127.0.1.1 ctl1\n||>>10.0.0.1 ctl1\n"
                                          "10.0.0.2 ctl2\n10.0.0.3 ctl3\n"}),
    Outage("peer-name-unresolvable", "COR051", "A peer's name does not resolve, and no cluster forms",
           f"{ISSUES}/406",
           {"corosync": BY_NAME, "hosts": "10.0.0.1 ctl1\n10.0.0.2 ctl2\n<<||10.0.0.3 ctl3\n>>"}),
    Outage("two-links-without-names", "COR103", "With several links a node without a name is refused",
           f"{ISSUES}/354", {"corosync": config(node(1) + node(2) + node(3, name="<<||  name: ctl3\n>>"))}),
    Outage("two-families-on-one-link", "COR101", "A link with IPv4 and IPv6 addresses is refused",
           f"{GITHUB}/corosync/corosync/pull/293",
           {"corosync": config(node(1) + node(2) + node(3, second="<<fd00::3||10.0.1.3>>"))}),
    Outage("udpu-and-ifdown", "COR010", "Without knet, a downed interface leads to two masters",
           f"{ISSUES}/36", {"corosync": config(totem=" transport: <<udpu||knet>>\n")}),
    Outage("last-man-with-uneven-votes", "COR102", "last_man_standing needs one vote for each node",
           "votequorum(5), last_man_standing",
           {"corosync": config(node(1, more="<<  quorum_votes: 2\n||>>")
                               + "".join(node(number) for number in (2, 3, 4, 5)),
                               quorum=" last_man_standing: 1\n wait_for_all: 1\n")}),
    Outage("last-man-disables-device", "COR005", "The quorum device does not vote",
           "votequorum(5), last_man_standing",
           {"corosync": config(node(1) + node(2),
                               quorum="<< last_man_standing: 1\n||>> wait_for_all: 1\n device {\n"
                                      "  model: net\n  votes: 1\n  net {\n   host: 10.0.0.9\n  }\n }\n")}),
    Outage("votequorum-on-some-nodes", "COR001", "Quorum is unpredictable", "votequorum(5), description",
           {"corosync": config(),
            "ctl2 corosync": config(provider="<<|| provider: corosync_votequorum\n>>")}),
    Outage("old-config-version", "COR009", "Corosync exits when it joins peers with a newer file",
           "corosync.conf(5), config_version",
           {"corosync": config(totem=" config_version: 7\n"),
            "ctl2 corosync": config(totem=" config_version: <<6||7>>\n")}),
    Outage("short-consensus", "COR008", "Membership is formed anew before the token is lost",
           "corosync.conf(5), consensus",
           {"corosync": config(totem=" token: 3000\n<< consensus: 2000\n||>>")}),
)
