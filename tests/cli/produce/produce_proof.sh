#!/bin/sh
# --after delete needs a load that stores all of the file.
# ctest: slow sample
. "$(dirname "$0")/../common.sh"

scene=0
# load TEXT OPTION..: a file in/a of a new folder, into the topic $t.
load() {
	scene=$((scene + 1))
	t=t$scene
	mkdir -p "$T/$t/in"
	cd "$T/$t"
	printf %b "$1" >in/a
	shift
	again "$@"
}
again() {
	run spool produce "$t" 'in/*' --resume state --settle 0s --after delete "$@"
}
# refused OPTION..: nothing is stored, and a file that was read like this is never deleted.
refused() {
	load "$content" "$@"
	expect_status 2
	expect_err_has '--after move'
	expect_eq '' "$(spool consume "$t" 2>/dev/null)" "records after $*"
	spool produce "$t" 'in/*' --resume state "$@" 2>/dev/null
}
# stays OPTION..: also in the next run, which has only the state file to go by.
stays() {
	for _ in 1 2; do
		again "$@"
		expect_status 0
		expect_err_has "in/a' stays"
		[ -e in/a ] || fail "in/a of $t is deleted"
	done
	run eval "$(sed -n 's/^hint: .*run: //p' "$T/err")"
	expect_ok
	expect_eq a "$(ls kept)"
}
leaves() {
	load "$@"
	expect_ok
	[ ! -e in/a ] || fail "in/a has stayed: $*"
}

content='{"value":"a","at":"2026-03-04 10:00:05"}\n'
for options in '--grep a' '--where .at' '--jq .at' '--exec cat' '--on-bad skip' '--dead-letter dead' \
	'--skip-lines 1' --skip-existing --skip-doubtful '--timestamp 1h' '--timestamp-from .at' \
	'--timestamp-format auto'; do
	# shellcheck disable=SC2086  # a list of words
	refused $options
	stays
done
refused -J
refused -F '%v\n'
refused --pipe cat
refused --config-topic retention.bytes=1M
again
expect_status 2
spool topics alter "$t" -c retention.bytes=-1 >/dev/null
stays
content='id,name\n1,ana\n'
refused --input csv
stays --input csv --columns id

# A title is in no record.
load 'Staff\nid,name\n1,ana\n' --input csv --columns id
expect_status 5
spool produce "$t" 'in/*' --resume state --input csv --columns id 2>/dev/null
stays --input csv --columns id

leaves 'id,name\n1,ana\n\n2,bob\n' --input csv --columns id
leaves 'id,name\n' --input csv --columns id --skip-lines 0
leaves '1,ana\n' --input csv --no-header --columns id,name
leaves '\0357\0273\0277[{"a":1},\n {"a":2}]\n' --input json
leaves 'a\n' -K: --on-bad keyless
leaves ''

# The mark belongs to a file, not to the job.
echo a >in/a
spool produce "$t" 'in/*' --resume state
echo b >in/b
spool produce "$t" 'in/*' --resume state --grep x
echo c >in/c
again
expect_eq b "$(ls in)"

# A delivery that had broken off within a record is sent again.
load ''
printf 'one\ntw' >in/a
spool produce "$t" 'in/*' --resume state --transaction
printf 'one\ntwo\nthree\n' >whole
mv whole in/a
again --transaction
expect_err_has 'grew after its unfinished last record' "in/a' stays"

# Only present names that match are touched, and a renamed bad file blocks nothing.
load 'k:1\nbad\n' -K:
expect_status 5
mv in/a in/.aside
echo k:2 >in/b
again -K:
again -K:
expect_status 0
expect_eq .aside "$(ls -A in)"
expect_eq '1 2 ' "$(spool consume "$t" -D ' ')"

# Nor are state files and log directories.
cp state in/other.state
again
expect_err_has 'is a state file'
echo x | spool produce x -d inner
find inner -type f | sort >before
run spool produce "$t" 'inner/**' -w --resume inner.state --settle 0s --after delete
expect_eq "$(cat before)" "$(find inner -type f | sort)"

# The target of move= is checked before anything is loaded.
: >blocker
echo 1 >one
run spool produce moved one --resume moved.state --settle 0s --after move=blocker/x
expect_status 1
expect_eq '' "$(spool consume moved 2>/dev/null)"

# An old modification time does not finish a file.
touch -d 2001-01-01 one
run spool produce recent one --resume recent.state --settle 1h --after delete
[ -e one ] || fail 'a file that has just changed is deleted'

# A broker's default counts, and a follower learns of a new limit.
start spool serve -d "$T/served" --listen 127.0.0.1:0 --print-address -c log.retention.bytes=1000000 >address
eventually 30 grep -q BROKERS address
b=$(sed -n 's/^BROKERS=//p' address)
unset SPOOL_DIR
for at in "-d $T/served" "-b $b"; do
	# shellcheck disable=SC2086  # a list of words
	set -- $at
	load '1\n' "$@"
	expect_status 2
	expect_err_has retention.bytes
	spool topics alter "$t" -c retention.bytes=-1 "$@" >/dev/null
	start spool produce "$t" 'in/*' -f --resume state --settle 0s --after delete "$@" 2>said
	eventually 30 test ! -e in/a
	spool topics alter "$t" -c retention.bytes=1M "$@" >/dev/null
	echo 2 >a && mv a in
	finish "$pid" 30
	expect_status 2
	spool topics alter "$t" -c retention.bytes=-1 "$@" >/dev/null
	stays "$@"
done
