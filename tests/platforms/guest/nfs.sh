#!/bin/bash
# topics backup writes to NFS, where other commands refuse to.
# shellcheck source=common.sh
. "${0%/*}/common.sh" || exit
export SPOOL_DIR=$PWD/log

mount "$DISK" /srv
modprobe nfsd
mount -t nfsd nfsd /proc/fs/nfsd
# As is the default, the server maps root to nobody.
install -d -o nobody /srv/backups
exportfs -o rw,fsid=0,no_subtree_check 127.0.0.1:/srv
rpc.mountd --no-nfs-version 3
rpc.nfsd --no-nfs-version 3 --grace-time 10 --lease-time 10
mount -t nfs4 127.0.0.1:/ /mnt
backup=/mnt/backups/nightly

seq 1000 | spool produce orders
spool produce old --value 1
spool topics backup $backup
seq 1001 2000 | spool produce orders
spool consume orders -g billing -c 1500 >/dev/null
spool topics delete old -y
spool topics backup $backup -y

spool topics restore $backup -d restored >/dev/null
spool consume orders -d restored | cmp - <(seq 2000)
expect_eq orders "$(spool topics list -d restored)" 'the restored topics'
expect_eq orders,0,1500 "$(spool groups export billing -d restored)" 'the restored group'

status=0
spool produce orders --value 1 -d /mnt/backups/live 2>/dev/null || status=$?
expect_eq 4 $status 'the status of produce on NFS'
