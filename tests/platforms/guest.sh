#!/bin/bash
# Tests a Debian package of spool in an emulated guest that has no network device. DIR keeps the
# guest for later runs. Needs root on x86-64 Debian, mmdebstrap, qemu-system-x86 and 3 GB.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
source=$here/../..
parts=(units image full_disk nfs power_cuts)
# shellcheck source=guest/machine.sh
. "$here/guest/machine.sh"

usage() {
	echo 'usage: tests/platforms/guest.sh DIR PACKAGE.deb [PART...]' >&2
	echo "the parts: ${parts[*]}" >&2
	exit 2
}

test_units() {
	boot systemd units.sh
}

# The guest's podman builds the Containerfile without emulation, and the guest gets its storage. The
# package's program stands in for the archive, and a root with its libraries for the base image.
test_image() {
	local podman=(in_root podman --root /storage --cgroup-manager cgroupfs --events-backend none
		--log-level error)
	rm -rf root/context
	mkdir -p root/context/build/dist
	cp -r "$source/.packaging" "$source/.dockerignore" root/context
	tar -C payload --transform 's,^,spool-test/,' -I 'gzip -1' \
		-cf root/context/build/dist/spool-test-linux-x86_64.tar.gz bin
	"${podman[@]}" image exists base || "${podman[@]}" import --quiet - localhost/base <base.tar
	"${podman[@]}" build --quiet --isolation chroot --network host --pull-never --from localhost/base \
		--tag spool --file /context/.packaging/Containerfile /context
	"${podman[@]}" image prune --force >/dev/null
	make_disk data.img 2G root/storage
	boot bare image.sh
}

test_full_disk() {
	rm data.img
	truncate -s 320M data.img # just above the smallest XFS
	boot bare full_disk.sh
}

test_nfs() {
	boot bare nfs.sh
}

# Each boot is told the last line that was consumed before the cut.
test_power_cuts() {
	local round consumed=
	for round in {1..10} last; do
		boot bare power_cut.sh "$round" "$consumed" | tee round.log
		consumed=$(sed -n 's/^cutting the power after //p' round.log)
	done
}

[ $# -ge 2 ] || usage
for part in "${@:3}"; do
	declare -F "test_$part" >/dev/null || usage
done
[ $# -eq 2 ] || parts=("${@:3}")
package=$(realpath -e "$2")
umask 022
mkdir -p "$1/guest"
cd "$1/guest"

rm -rf payload
mkdir payload
cp -r "$here/guest" "$source/man/spool-pipelines.7.md" payload
cp "$package" payload/spool.deb
dpkg-deb --fsys-tarfile "$package" | tar -xC payload --strip-components 2 ./usr/bin/spool
make_disk payload.img 256M payload
[ -e root.img ] || build_guest payload/bin/spool

for part in "${parts[@]}"; do
	SECONDS=0
	make_disk data.img 256M
	"test_$part"
	echo "PASS: $part ($SECONDS s)"
done
