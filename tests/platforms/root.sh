#!/bin/sh
# Runs a command in a clone of HEAD inside a minimal Debian root. DIR holds the root: debootstrap
# fills it on first use, and later calls keep what was installed and built. Needs root.
#
#   sh tests/platforms/root.sh bookworm|trixie DIR COMMAND [ARG...]
set -eu

if [ $# -lt 3 ]; then
	echo "usage: tests/platforms/root.sh bookworm|trixie DIR COMMAND [ARG...]" >&2
	exit 2
fi
release=$1
root=$(realpath -m "$2")
shift 2
repository=$(realpath "$(dirname "$0")/../..")

[ -e "$root/etc/debian_version" ] || debootstrap --variant=minbase "$release" "$root"
if ! grep -qx "VERSION_CODENAME=$release" "$root/etc/os-release"; then
	echo "root.sh: $root is not a root of Debian $release" >&2
	exit 2
fi
echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/unsafe-io" # nothing here must survive a power cut
# The root reaches the package servers as this machine does.
cp /etc/hosts /etc/resolv.conf "$root/etc"
if [ -d /usr/local/share/ca-certificates ]; then
	cp -r /usr/local/share/ca-certificates "$root/usr/local/share"
fi
git init -q "$root/spool"
git -C "$root/spool" fetch -q "$repository" HEAD
git -C "$root/spool" checkout -q --detach FETCH_HEAD

# Not chroot, which forbids the user namespaces that some tests create.
# shellcheck disable=SC2016  # the inner shell expands them
exec unshare --mount --pid --fork --kill-child sh -euc '
	mount --rbind "$0" "$0"
	cd "$0"
	mount -t proc proc proc
	mount --rbind /dev dev
	mount --rbind /sys sys
	pivot_root . mnt
	umount -l /mnt
	cd /spool
	env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin "$@"' "$root" "$@"
