#!/bin/bash
# trim and delete on a full XFS and a full btrfs.
# shellcheck source=common.sh
. "${0%/*}/common.sh" || exit
export SPOOL_DIR=/mnt/log
line=$(printf '%01000d' 0)

# Appends to the topic until even a small batch does not fit.
fill() {
	local size
	for size in 512k 32k 2k; do
		yes "$line" | spool produce big -z none --batch-bytes $size 2>error || true
		grep -qi 'no space left' error || fail "$type: the disk is not full: $(cat error)"
	done
}

for type in xfs btrfs; do
	"mkfs.$type" -qf "$DISK" >/dev/null
	mount -t $type "$DISK" /mnt
	spool produce small --value 1
	spool topics create big
	fallocate -l "$(($(df -k --output=avail /mnt | tail -n 1) - 6000))K" /mnt/ballast

	fill
	spool topics trim big -o -100 -y
	expect_eq 100 "$(spool consume big | grep -cxF "$line")" "$type: the records after trim"
	spool topics verify big >/dev/null
	spool produce small --value 2

	fill
	spool topics delete big -y
	expect_eq small "$(spool topics list)" "$type: the topics after delete"
	expect_eq '' "$(find $SPOOL_DIR -path '*big*' -name '*.log')" "$type: the segments after delete"
	spool produce small --value 3
	expect_eq "$(seq 3)" "$(spool consume small)" "$type: the other topic"
	umount /mnt
done
