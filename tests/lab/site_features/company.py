"""A company's own servers, on the lab's client address: slapd, Glewlwyd, and a syslog server."""

from __future__ import annotations

import sqlite3
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from fournines.cluster.tls import authority, pem

ADDRESS, NAME = "192.168.52.254", "company.example.org"
ISSUER = f"https://{ADDRESS}:4593/api/oidc"
SUFFIX = "dc=example,dc=org"
PASSWORD = "only-for-this-lab"
"""Of every account and client."""
AWKWARD_PASSWORD = r"Wint3r$ale-$$-\$-100%"
"""Of the directory's account cn=awkward."""
PROVIDER = (sys.executable, str(Path(__file__).with_name("provider.py")))
_MODULES = "/usr/lib/glewlwyd"
_ENTRIES = f"""\
dn: {SUFFIX}
objectClass: dcObject
objectClass: organization
o: Example

dn: cn=keystone,{SUFFIX}
objectClass: organizationalRole
objectClass: simpleSecurityObject
userPassword: {PASSWORD}

dn: cn=awkward,{SUFFIX}
objectClass: organizationalRole
objectClass: simpleSecurityObject
userPassword: {AWKWARD_PASSWORD}

dn: ou=people,{SUFFIX}
objectClass: organizationalUnit

dn: cn=tester,ou=people,{SUFFIX}
objectClass: inetOrgPerson
sn: tester
userPassword: {PASSWORD}

dn: ou=groups,{SUFFIX}
objectClass: organizationalUnit

dn: cn=testers,ou=groups,{SUFFIX}
objectClass: groupOfNames
ou: testers
member: cn=tester,ou=people,{SUFFIX}
"""


def write_certificates(folder: Path, address: str = ADDRESS) -> None:
    """The company's CA, which the nodes do not trust, and its server's certificate."""
    ca = authority.create("company")
    issued = authority.issue(ca, NAME, (NAME, address))
    (folder / "company-ca.pem").write_text(pem.certificates(ca))
    (folder / "company.pem").write_text(pem.certificates(issued))
    (folder / "company.key").write_text(pem.key(issued))


def directory(folder: Path, work: Path, address: str = ADDRESS) -> tuple[str, ...]:
    """The command of a directory that anonymous clients cannot search."""
    (work / "ldap").mkdir()
    schemas = "".join(f"include /etc/ldap/schema/{name}.schema\n"
                      for name in ("core", "cosine", "inetorgperson"))
    (config := work / "slapd.conf").write_text(
        f"{schemas}modulepath /usr/lib/ldap\nmoduleload back_mdb\nTLSCertificateFile {folder}/company.pem\n"
        f"TLSCertificateKeyFile {folder}/company.key\ndatabase mdb\nsuffix {SUFFIX}\ndirectory {work}/ldap\n"
        "access to * by users read by anonymous auth\n")
    subprocess.run(["slapadd", "-f", config], input=_ENTRIES, text=True, check=True)
    return ("slapd", "-d0", "-f", str(config), "-h", f"ldaps://{address}:636")


def identity_provider(folder: Path, work: Path, address: str = ADDRESS) -> tuple[str, ...]:
    """The command of a new Glewlwyd. provider.py configures it."""
    with closing(sqlite3.connect(work / "glewlwyd.db")) as database:
        database.executescript(Path("/usr/share/dbconfig-common/data/glewlwyd/install/sqlite3").read_text())
    (config := work / "glewlwyd.conf").write_text(f"""\
port=4593
bind_address="{address}"
external_url="https://{address}:4593"
login_url="login.html"
api_prefix="api"
admin_scope="g_admin"
profile_scope="g_profile"
user_module_path="{_MODULES}/user"
client_module_path="{_MODULES}/client"
user_auth_scheme_module_path="{_MODULES}/scheme"
plugin_module_path="{_MODULES}/plugin"
use_secure_connection=true
secure_connection_key_file="{folder}/company.key"
secure_connection_pem_file="{folder}/company.pem"
hash_algorithm="SHA512"
database={{type="sqlite3"; path="{work}/glewlwyd.db";}};
""")
    return ("glewlwyd", f"--config-file={config}")


def log_server(work: Path, cluster_ca: str) -> tuple[str, ...]:
    """The command of a TLS server that appends what it gets to ``work``/syslog."""
    (identity := work / "syslog.pem").write_text(authority.issue(cluster_ca, NAME, (NAME,)))
    return ("socat", "-u", f"OPENSSL-LISTEN:6514,bind={ADDRESS},cert={identity},verify=0,fork,reuseaddr",
            f"OPEN:{work}/syslog,creat,append")


@contextmanager
def running(*commands: Sequence[str]) -> Iterator[None]:
    with ExitStack() as stack:
        for command in commands:
            stack.callback(stack.enter_context(subprocess.Popen(command)).terminate)
        yield
