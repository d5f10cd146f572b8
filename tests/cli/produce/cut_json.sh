#!/bin/sh
# ctest: slow
# With --transaction, a file that ends inside a JSON value fails whole, whatever happens to bad records.
. "$(dirname "$0")/../common.sh"

ids() {
	spool consume "$1" --jq .id -D ' ' 2>/dev/null || true
}
deliver() {
	run spool produce "$topic" "$topic/*" --resume "$topic.state" --transaction "$@"
}
# upload TEXT: a new job with one file.
n=0
upload() {
	topic=t$((n += 1))
	mkdir "$topic"
	printf %b "$1" >"$topic/a"
}
# repeated START REST OPTION..: an upload is cut after START, and then repeated.
repeated() {
	first=$1 rest=$2
	shift 2
	upload "$first"
	run spool produce "$topic" "$topic/a" --transaction "$@"
	expect_status 5
	expect_err_has "'$topic/a' ends inside a JSON value"
	deliver --settle 0s --after move=loaded "$@"
	expect_status 5
	expect_err_has 'ends inside a JSON value' "nothing of '$PWD/$topic/a' is stored"
	printf %b "$first$rest" >"$topic/a"
	deliver --settle 0s --after move=loaded "$@"
	expect_status 0
	expect_eq '1 2 ' "$(ids "$topic")" "$first with $*"
}

for policy in --on-bad=skip --dead-letter=letters; do
	repeated '[{"id":1},{"i' 'd":2}]' --input json $policy
	repeated '[{"id":1},\n' '{"id":2}]' --input json $policy
	repeated '[{"id":1},{"id":2}' ']' --input json $policy
	repeated '{"id":1}\n{"id":2' '}\n' --input json $policy
	repeated '{"id":1}\n{\n' ' "id": 2\n}\n' --input json $policy
	repeated '{"id":1}\n{\n "id": 2\n' '}\n' --input json $policy
	repeated '{"value":{"id":1}}\n{"value":{"id":2}' '}\n' -J $policy
	repeated '[{"value":{"id":1}},' '{"value":{"id":2}}]' -J $policy
	repeated '{"id":1}\n{"id":2,"s":"\0303' '\0251"}\n' --key-from .id $policy
	repeated '{"id":1}\n{"id":2,"b":tr' 'ue}\n' --jq . $policy
	repeated 'k={"id":1}\nk={"id":' '2}\n' -K= --where '.id > 0' $policy
done
expect_eq '' "$(spool consume letters 2>/dev/null)" 'dead letters'

# A whole last line is only a bad record, and so is one that no more text could correct.
for options in '--input json' '--key-from .id' '--jq .'; do
	for last in '{"id":\n' '{"id":}' '{"id":2,"s":"\0351"}'; do
		upload "{\"id\":1}\n$last"
		# shellcheck disable=SC2086  # a list of words
		deliver $options --on-bad skip
		expect_status 0
		expect_eq '1 ' "$(ids "$topic")" "$last with $options"
	done
done

# Text that no option parses is stored as it is, and skipped text is not checked.
# shellcheck disable=SC2016  # a variable of jq
for option in --grep=id '--where=$value != null'; do
	upload '{"id":1}\n{"id'
	deliver "$option"
	expect_ok
done
upload '[{"id":1},{"id'
deliver --input json --skip-existing
expect_ok

# The hint works, and the job goes on after it.
upload '{"id":1}\n{"id'
deliver --key-from .id
expect_err_has 'with --complete in place of --transaction, and with --on-bad skip'
run spool produce "$topic" "$topic/a" --resume "$topic.state" --key-from .id --complete --on-bad skip
expect_status 0
echo '{"id":2}' >"$topic/b"
deliver --key-from .id
expect_ok
expect_eq '1 2 ' "$(ids "$topic")"

# A whole array is not cut, even if the odd quote of its last element hides the closing bracket.
upload '[{"id":1},\n{"id":"3" nail"}]\n'
deliver --input json --dead-letter dead
expect_status 0
expect_eq '1 ' "$(ids "$topic")"
upload '[{"id":1},\n{"id":[2]'
deliver --input json --dead-letter dead
expect_status 5

# -J does not take an array of plain values.
for array in '[{"id":1}]' '[1]'; do
	echo "$array" >array
	run spool produce arrays array -J
	expect_status 5
	expect_err_has 'use --input json in place of -J'
done
