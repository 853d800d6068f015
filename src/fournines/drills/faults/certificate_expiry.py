"""Scripts that give a process an expired certificate.

It has the key and the names of the real one. A throwaway CA signs it, because the real CA's key is discarded
after signing. Both sides of Corosync's quorum device use NSS, which checks the dates first and reports
expiry.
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
"""A shell script that copies the NSS database $2 to the new directory $1 and replaces the certificate there.

The key stays on the node, with unchanged permissions.
"""

EXPIRED, CUT_OFF = "Certificate has expired", "Unhandled error when reading from"
EXPIRY_PROBE = f'''pid=$(systemctl show --property=MainPID --value -- "$1") database=sql:$2
seen() {{ nsenter --mount --target "$pid" -- certutil "$@" -d "$database" 2>&1; }}
seen -V -u C -n "$(seen -L | sed -n 's/ *u,u,u *$//p')"
journalctl --quiet --output=cat --grep="{CUT_OFF}" \\
  "_SYSTEMD_INVOCATION_ID=$(systemctl show --property=InvocationID --value -- "$1")"
true'''
"""Prints NSS's verdict on the running unit's certificate, and each disconnection by the peer since the unit
started. An arbitrator disconnects such a member; a member only warns about such an arbitrator.
"""
