#!/bin/sh
# ctest: slow
# trim and delete work on a full XFS, which refuses even empty files, and on a full btrfs.
. "$(dirname "$0")/../common.sh"

own_mounts 'to mount file system images'
need mkfs.xfs mkfs.btrfs fallocate

# Twice, because both file systems free space in the background.
fill() {
	for kib in 16384 1024 64 4 1024 64 4; do
		while fallocate -o "$(stat -c %s "$D/.ballast")" -l "${kib}k" "$D/.ballast" 2>why; do :; done
		sync -f "$D"
	done
}
load() {
	: >"$D/.ballast"
	sync -f "$D"
	seq -f '%0100g' "$2" | spool produce "$1"
}
# on_full_disk ACTION ARG...
on_full_disk() {
	fill
	run spool topics "$@" -y
	expect_plan
}

for fs in xfs btrfs; do
	truncate -s 310M "$fs.img"
	"mkfs.$fs" -q "$fs.img" >made
	mount -o loop "$fs.img" "$D" 2>why || skip "cannot mount $fs: $(cat why)"
	mounted=$D

	# Any writer grows the small reserve of an older release.
	spool topics create t
	spool topics create empty
	truncate -s 16k "$D/spool.reserve"
	load t 80000
	for keep in 79990 79980 1000; do
		on_full_disk trim t -o -$keep
		spool consume t >left
		seq -f '%0100g' $((80001 - keep)) 80000 | cmp - left
		spool topics verify t >findings
	done
	[ "$(cat "$D"/t-0/*.log | wc -c)" -lt 1300000 ] || fail 'no space was freed'
	on_full_disk trim t -o end
	expect_eq 't 0 80000' "$(spool topics offsets t)"
	on_full_disk delete empty
	on_full_disk delete t

	# Through a broker.
	load served 20000
	start spool serve --listen 127.0.0.1:0 --print-address >"$fs.address" 2>broker.log
	eventually 30 grep -q BROKERS "$fs.address"
	load served 1
	load stopped 1
	on_full_disk trim served -o -10
	expect_eq 10 "$(records served)" 'records that are left'
	on_full_disk trim served -o end
	on_full_disk delete served
	kill "$pid"
	finish "$pid" 20
	on_full_disk delete stopped

	# Without a reserve a large topic makes its own room, and a failure claims nothing.
	load large 20000
	load small 1
	rm "$D/spool.reserve"
	if [ "$fs" = xfs ]; then
		fill
		run spool topics delete small -y
		expect_status 1
		expect_err_has "topic 'small' could not be deleted"
		expect_eq 1 "$(records small)" 'records that are left'
	fi
	on_full_disk delete large
	expect_eq small "$(spool topics list)"

	umount "$D"
	mounted=
done
