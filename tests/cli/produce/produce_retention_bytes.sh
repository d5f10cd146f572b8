#!/bin/sh
# --after keeps a file that exceeds retention.bytes in the partition where its records really are.
. "$(dirname "$0")/../common.sh"

# load FORMAT OPTION...: loads 2,000 lines of that format, about 200 KB, into four partitions that
# retain 150 KB each.
scene=0
load() {
	scene=$((scene + 1))
	mkdir -p "$T/$scene/in"
	cd "$T/$scene"
	spool topics create "t$scene" -p 4 -c retention.bytes=150000 >/dev/null
	seq -f "$1" 2000 >in/a
	shift
	run spool produce "t$scene" 'in/*' --resume state --settle 0s --after delete "$@"
	expect_status 0
}
stays() {
	load "$@"
	expect_err_has retention.bytes
	expect_eq a "$(ls in)" "files after $*"
}
leaves() {
	load "$@"
	expect_eq '' "$(ls in)" "files after $*"
}
line='{"id":"%080g"}'

stays "$line" -k a
stays "$line" -k a --jq .
stays "$line" -k a --jq . --transaction
stays "$line" -k a --pipe cat
stays "$line" -k a --exec cat --stream
stays '{"partition":2,"value":"%090g"}' -J --pipe cat

# Records without a key stay in one partition until a batch is full.
stays "$line"
stays "$line" --transaction
stays "$line" --pipe cat

leaves '{"id":%g,"text":"0123456789012345678901234567890123456789012345678901234567890123456789"}' \
	--key-from .id --jq .
leaves "$line" --partitioner rr --pipe cat
