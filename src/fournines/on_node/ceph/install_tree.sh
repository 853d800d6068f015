#!/bin/sh
# Unpacks the packages in INCOMING into the directory TREE, which appears complete or not at all.
#
#     install_tree.sh TREE INCOMING
set -eu
tree=$1 incoming=$2 work=$1.partial

rm -rf "$work"
mkdir -p "$work"
chmod 700 "$work"   # here and below: no other user may run the setuid programs
for package in "$incoming"/*.deb; do
    dpkg-deb --extract "$package" "$work/root"
done
rm -r "$work/root/usr/share/doc" "$work/root/usr/share/locale" "$work/root/usr/share/man"
chroot "$work/root" /usr/bin/ceph-mon --version
# An OSD starts without a compressor, and then cannot read what that has written.
chroot "$work/root" /usr/bin/sh -ec 'for plugin in /usr/lib/*/ceph/compressor/*.so; do
    /usr/lib64/ld-linux-x86-64.so.2 --list "$plugin" >/dev/null; done'
# The manager cannot write there, and would compile each module's imports at every start.
chroot "$work/root" /usr/bin/python3 -m compileall -qq -x '/tests?/' /usr/lib /usr/share/ceph/mgr || true
chmod 700 "$work/root"
sync --file-system "$work"
mv --no-target-directory "$work/root" "$tree"
rm -r "$work" "$incoming"
