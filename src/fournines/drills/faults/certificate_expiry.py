"""Expiry: what gives a process an expired certificate, as one gets by waiting for too long.

It is of the same key and the same names as the real one. Its signature is that of an authority made up for
it, for the key of the real one was forgotten when it had signed. NSS, with which both sides of Corosync's
quorum device look at certificates, looks at the time first, and says that it has expired.
"""

from __future__ import annotations

EXPIRE = '''set -e
rm -rf -- "$1"; mkdir -p -- "${1%/*}"; cp -a -- "$2" "$1"
mkdir -m 700 -- "$1/new"; cd -- "$1/new"
own=$(certutil -L -d "sql:$1" | sed -n 's/ *u,u,u *$//p')
certutil -L -d "sql:$1" -n "$own" -a >old
named() { openssl x509 -in old -noout "-$1" -nameopt RFC2253 | sed "s/^$1=//"; }
head -c 64 /dev/urandom >noise
certutil -N -d sql:. --empty-password
certutil -S -d sql:. -n authority -s "$(named issuer)" -x -t C,, -z noise
certutil -R -d "sql:$1" -f "$1/pwdfile.txt" -k "$own" -s "$(named subject)" -a -o request
certutil -C -d sql:. -c authority -i request -a -o expired -w -2 -v 1
certutil -D -d "sql:$1" -f "$1/pwdfile.txt" -n "$own"
certutil -A -d "sql:$1" -f "$1/pwdfile.txt" -n "$own" -t ,, -a -i expired
rm -rf -- "$1/new"'''
"""A script of sh(1). Its arguments are a folder to be made, and the NSS database that it becomes a copy of,
with the expired certificate in place of its own. The key does not leave the node, where nobody else may read
it than before."""

EXPIRED, CUT_OFF = "Certificate has expired", "Unhandled error when reading from"
LOOK = f'''pid=$(systemctl show --property=MainPID --value -- "$1") database=sql:$2
seen() {{ nsenter --mount --target "$pid" -- certutil "$@" -d "$database" 2>&1; }}
seen -V -u C -n "$(seen -L | sed -n 's/ *u,u,u *$//p')"
journalctl --quiet --output=cat --grep="{CUT_OFF}" \\
  "_SYSTEMD_INVOCATION_ID=$(systemctl show --property=InvocationID --value -- "$1")"
true'''
"""What NSS says of the certificate that a running unit finds in the database, and each time since its start
that the other side has broken off. An arbitrator does so to a member; a member only warns of an arbitrator.
"""
