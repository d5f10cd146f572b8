#!/bin/sh
# --after disposes of a file only with proof that all of it is stored.
# ctest: sample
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
# stays WHY TEXT OPTION..: also in the next run, which has only the state file to go by.
stays() {
	why=$1
	shift
	load "$@"
	shift
	for _ in 1 2; do
		[ -e in/a ] || fail "deleted although $why"
		expect_eq 1 "$(grep -c "stays, because .*$why" "$T/err")" "reasons for '$why'"
		again "$@" -v
	done
}
leaves() {
	load "$@"
	expect_status 0
	[ ! -e in/a ] || fail "in/a has stayed: $*"
}

stays 'bad record was skipped' '{"a":1}\n{"a":x}\n' --input json --on-bad skip
stays 'no row was stored' 'ana,login\n' --input csv
stays 'no row was stored' 'a\nb\n' --skip-lines 2
stays 'header or its quotes' '1,2\n3,4\n' --input csv
stays 'left out a field' '{"value":"v","price":3}\n' -J
stays encoding 'caf\0303\0251\n' --encoding WINDOWS-1252
stays 'dead letter does not have all' 'ok\n0123456789abcdef\n' --max-record-bytes 10 --dead-letter cut
stays 'did not read all' "$(seq 100000)" --batch 100000 --exec 'head -n 1'

leaves 'id,name\n1,ana\n\n2,bob\n' --input csv
leaves '\0357\0273\0277[{"a":1},\n {"a":2}]\n' --input json
leaves 'a\nb\n' --exec 'cat >/dev/null'
leaves ''
leaves '{"id":1}\n{"id":2,"ratio":NaN}\n{"id":3}\n' --input json --dead-letter lines
expect_eq '{"id":2,"ratio":NaN}' "$(spool consume lines)"
stays 'array has no end' '[{"id":4},{"size":"3" nail"},{"id":6}]' --input json --dead-letter elements
spool consume "$t" elements | grep -qF '{"id":6}' || fail 'the element after a bad one is nowhere'

leaves 'title\nrow\n' --skip-lines 1

# A delivery that had broken off within a record is sent again.
load ''
printf 'one\ntw' >in/a
spool produce "$t" 'in/*' --resume state --transaction
printf 'one\ntwo\nthree\n' >whole
mv whole in/a
again --transaction
expect_err_has 'grew after its unfinished last record' 'stays, because a record of it was stored in two'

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
