#!/bin/sh
# A job keeps the placement and the record numbers of the release that began it.
# 0.7.0 wrote the archive, with the commands of `load` and `copy`:
#   old1, old3  have loaded the rows 1 x1 2 3 x2 4 5 into that many partitions, and skipped the
#               tombstones. The checkpoint is after row 2, as a kill can leave it.
#   old         has copied 20 records, and hashed their keys with murmur2 despite the property.
. "$(dirname "$0")/../common.sh"
need tar zstd
tar --zstd --no-same-owner -xf "$(dirname "$script")/old_record_rules.tar.zst"

# rows KEY..: a key that begins with x gets a tombstone.
rows() {
	for key in "$@"; do
		case $key in
		x*) echo "{\"key\":\"$key\",\"value\":null}" ;;
		*) echo "{\"key\":\"$key\",\"value\":{\"t\":1767225600000}}" ;;
		esac
	done
}
# load JOB KEYS: afterwards the job's topic has exactly these keys.
load() {
	run spool produce "$1" "$1.json" -J --resume "$1.state" --timestamp-from .t --on-bad skip \
		--partitions "$partitions"
	expect_status 0
	expect_eq "$2" "$(spool consume "$1" -F '%k\n' | sort | xargs)" "keys of $1"
}
expect_old_rules() {
	expect_eq 1 "$(grep -c 'earlier release' err)" "notices of $1"
	! grep -qw record-rules:2 "$1.state" || fail "$1 has changed its rules"
}
expect_new_rules() {
	expect_eq 0 "$(grep -c 'earlier release' err)" "notices of $1"
	grep -qw record-rules:2 "$1.state" || fail "$1 has not saved its rules"
}

for partitions in 1 3; do
	job=old$partitions
	rows 6 >>"$job.json"
	load "$job" '1 2 3 4 5 6'
	expect_old_rules "$job"
	rows x3 7 x4 >>"$job.json"
	load "$job" '1 2 3 4 5 6 7'
	expect_old_rules "$job"

	job=new$partitions
	rows 1 x1 2 >"$job.json"
	load "$job" '1 2 x1'
	expect_new_rules "$job"
	cp "$job.state" saved
	rows 3 x2 4 5 >>"$job.json"
	load "$job" '1 2 3 4 5 x1 x2'
	cp saved "$job.state"
	rows x3 6 >>"$job.json"
	load "$job" '1 2 3 4 5 6 x1 x2 x3'
	expect_new_rules "$job"
done

serve_cluster served
# add FIRST LAST: appends to the source, and to a reference topic for each hash.
add() {
	seq "$1" "$2" | sed 's/.*/k&:&/' >keyed
	[ "$1" -eq 1 ] || spool produce in keyed -K: -b "$b" # the archive has the first records
	for hash in murmur2 crc32; do
		spool produce "$hash" keyed -K: --partitioner "$hash" -b "$b"
	done
}
places() {
	spool consume "$1" -F '%k:%p\n' -b "$b" | sort | xargs
}
placed_by() {
	[ "$(places "$1")" = "$(places "$2")" ]
}
# copy JOB HASH
copy() {
	run spool replay in --speed max --to-topic "$1" --resume "$1.state" -X partitioner=crc32 -b "$b"
	expect_status 0
	expect_eq "$(places "$2")" "$(places "$1")" "partitions of $1"
}
# killed_copy JOB HASH
killed_copy() {
	start spool replay in -f --to-topic "$1" --resume "$1.state" -X partitioner=crc32 -b "$b" -q
	eventually 30 placed_by "$1" "$2"
	kill -9 "$pid"
	finish "$pid" 30
}

spool topics create new murmur2 crc32 -p 6 -c retention.ms=-1 -b "$b"
add 1 20
add 21 40
copy old murmur2
expect_old_rules old
add 41 60
killed_copy old murmur2
killed_copy new crc32
add 61 80
copy old murmur2
copy new crc32
expect_new_rules new
