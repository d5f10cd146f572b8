#!/bin/sh
# --key-from, --timestamp-from, --where and %v{.path}, on a directory and on a cluster.
. "$(dirname "$0")/../common.sh"

# A string key is decoded, a number stays as written, and the value is unchanged.
printf '{"k": 1, "k": %s }\n' '"a\u00e9\"1"' '""' 1.50 1E2 -0 1e999 18446744073709551616 true \
	'[1, 2]' >in
spool produce keys --key-from .k in
spool consume keys | cmp - in
run spool consume keys -F '%k|'
expect_out 'a\0303\0251"1||1.50|1E2|-0|1e999|18446744073709551616|true|[1,2]|'
run spool consume keys -n 1 -F '%k{.[1]} %v{.k} %v{.x} <%v{.k.x}>'
expect_out '2 [1,2] null <>'
expect_err_has '%v{.k.x} printed nothing for 1 value'

printf '%s\n' 1769860800.123 1769860800123 1769860800123.9 1.769860800123e9 '"1769860800123"' \
	'"2026-01-31T13:00:00.123999+01:00"' '"20260131T120000.123Z"' |
	spool produce times --timestamp-from .
expect_eq 1769860800123 "$(spool consume times -F '%d\n' | uniq)"
printf '%s\n' -1 17698608001234 1e999 '"now"' '"5m"' '"12:00"' '"2026"' '""' '"2026-02-30"' \
	'"1969-12-31T00:00:00Z"' true null '[1]' 0 999999999999 >in
run spool produce odd --timestamp-from . --on-bad skip in
expect_err_has '13 bad records'
expect_eq '0 999999999999 ' "$(spool consume odd -F '%d ')"

printf '%s\n' '{"k":1,"t":1}' '{"t":2}' '{"k":3,"t":3} x' '{"k":4}' >in
run spool produce stop --key-from .k in
expect_status 5
expect_err_has 'line 2: --key-from .k: the field is missing' 'nothing is stored'
spool produce skip -q --key-from .k --on-bad skip in
expect_eq '1 4 ' "$(spool consume skip -F '%k ')"
run spool produce keyless --key-from .k --timestamp-from .t --on-bad keyless in
expect_err_has 'no time in 2 records'
expect_eq '1 -1 -1 1 ' "$(spool consume keyless -F '%K ')"
run spool produce large --key-from . --max-record-bytes 9 --value 12345
expect_status 5

printf '%s\n' 9007199254740992 9007199254740993 18446744073709551614 18446744073709551615 \
	-9223372036854775808 -9223372036854775807 | spool produce wide
run spool consume wide -F '%v{.} ' \
	--where '. == 9007199254740993 or . > 18446744073709551614 or . < -9223372036854775807'
expect_out '9007199254740993 18446744073709551615 -9223372036854775808 '
expect_eq 9007199254740992 "$(spool consume wide --where '. == 9007199254740992.0')"

printf 'n\n5\n500\n' | spool produce cells --input csv
run spool consume cells --where '.n > 100'
expect_out '{"n":"500"}
'
for bad in '' 'test("(")' '.a.' '1 < 2 < 3' '(.a' '.a == "x' '.a andy' 'input' 'map' "\$x" '@nope' \
	"$(printf '%9999s' '' | tr ' ' '(')"; do
	run spool consume wide --where "$bad"
	expect_status 2
	expect_err_has 'pipe to jq' position
done
for bad in 'consume wide -F %v{.a=1}' 'consume wide -F %t{.a}' 'produce x -F %v{.a}' \
	'produce x --key-from id' 'produce x --key-from .a -K:' 'produce x --key-from .a -k a' \
	'produce x --timestamp-from .a --timestamp now' 'replay wide --to-topic x --verbatim --where .'; do
	# shellcheck disable=SC2086  # a list of arguments
	run spool $bad </dev/null
	expect_status 2
done

# Without a target, a tombstone is filtered out, even by an expression that null would pass.
tombstones() {
	printf 'a:{"n":1}\nb:\n' >pairs
	spool produce deletions pairs -K: -Z
	for command in 'consume deletions -g g --to kept' 'replay deletions --speed max --to-topic kept'; do
		# shellcheck disable=SC2086  # a list of arguments
		run spool $command --where '.n != 2' --strict --summary -q
		expect_status 0
		expect_err_has '"written":2,"filtered":0,"skipped":0'
	done
	for command in 'produce loaded pairs -K: -Z' 'consume deletions'; do
		# shellcheck disable=SC2086  # a list of arguments
		run spool $command --where '.n != 2' --strict --summary -q
		expect_status 0
		expect_err_has '"written":1,"filtered":1,"skipped":0'
	done
	run spool consume deletions --where '.n != 2' --strict --last 1
	expect_ok
	expect_out '{"n":1}\n'
}

filters() {
	printf '%s\n' '{"n":1}' '{"n":2}' oops oops '' 7 '{"n":3}' '{"n":0}' |
		spool produce t -Z --key-from .n --on-bad keyless
	set -- --where '.n > 1'
	run spool consume t "$@" -F '%k=%v{.n} '
	expect_status 0
	expect_out '2=2 3=3 '
	expect_err_has '2 values that are not JSON' 't-0 offset 5: --where: cannot apply a field name to a number'
	run spool consume t "$@" -g printed -F '%k=%v{.n} '
	expect_status 5
	expect_out '2=2 '
	expect_err_has 't-0 offset 2' '--on-bad skip'
	run spool consume t "$@" -g printed -F '%k=%v{.n} ' --on-bad skip
	expect_status 0
	expect_out '3=3 '
	run spool consume t "$@" -q -g executed -F '%v{.n} ' --exec cat --on-bad skip
	expect_status 0
	expect_err_has 'warning: ' '2 values that are not JSON'
	expect_out '2 3 '
	for group in printed executed; do
		expect_eq t,0,8 "$(spool groups export "$group")"
	done
	expect_eq '{"n":2}' "$(spool consume t "$@" -c 1)"
	expect_eq '{"n":3}' "$(spool consume t "$@" -n 2)"
	expect_eq '{"n":2}' "$(spool consume t "$@" -q --where '.n < 3')"
	run spool replay t "$@" --speed max --to-topic copy --on-bad skip
	expect_err_has '2 values that are not JSON'
	expect_eq '2 - 3 ' "$(spool replay copy --speed max --null-marker - -F '%v ' | tr -d '{}":n')"

	start spool consume t "$@" -f >followed 2>err
	eventually 30 lines followed 2
	kill "$pid"
	finish "$pid" 30
	expect_err_has '2 values that are not JSON'
}
filters
tombstones
need_librdkafka
serve_cluster "$T/served"
export SPOOL_BOOTSTRAP_SERVER="$b"
filters
tombstones
