#!/bin/sh
# A line that does not fit stops produce and is named; what came before it in a pipe is stored.
# --on-bad says otherwise.
. "$(dirname "$0")/../common.sh"

piped() {
	run sh -c 'cat in | spool produce "$@"' sh "$@"
}

printf 'k:v\nnokey\n' >in
piped t -K:
expect_status 5
expect_out ''
expect_err_has 'spool: ' 'line 2'
run spool consume t -F '%k=%v\n'
expect_ok
expect_out 'k=v\n'

run spool produce keyless -K: --on-bad keyless <in
expect_status 0
run spool consume keyless -F '%K|%v\n'
expect_ok
expect_out '1|v\n-1|nokey\n'

printf 'k:v\nnokey\nl:w\nneither\n' >in
run spool produce skip -K: --on-bad skip <in
expect_err_has 2
run spool consume skip -F '%k=%v\n'
expect_ok
expect_out 'k=v\nl=w\n'

# JSON that is none, and JSON that is no record.
printf '{"value":"a"}\n{"value":\n' >in
piped json -J
expect_status 5
expect_err_has 'line 2'
expect_eq 1 "$(records json)" 'records'
printf '{"value":"a"}\n[1]\n' >in
run spool produce array -J <in
expect_status 5
expect_err_has 'line 2'
printf '{"value":"a"}\n{"value":"b","partition":7}\n' >in
spool topics create partition
piped partition -J
expect_status 5
expect_err_has 'line 2' 7
expect_eq 1 "$(records partition)" 'records'

# A compacted topic takes no record without a key, for it would be the first to go.
spool topics create compacted -c cleanup.policy=compact
run sh -c 'echo x | spool produce compacted'
expect_status 5
expect_err_has "line 1" "topic 'compacted' is compacted" '-K'
run sh -c 'printf "k:v\nnone\n" | spool produce compacted -K: --on-bad skip'
expect_status 0
expect_err_has '; skipped'
run sh -c 'printf "k:v\nnone\n" | spool produce compacted -K: --on-bad keyless'
expect_status 5
run spool produce compacted -k k --value v
expect_ok
expect_eq 3 "$(records compacted)"

# A format does not join a line that does not fit with the next one.
printf 'a b\nc\nd e\n' >in
piped format -F '%k %v\n'
expect_status 5
expect_err "spool: line 2: no ' ' after the key that begins at byte 1\\nspool: stored 1 record in topic 'format'
hint: another run would store them again, so first remove them from the input
hint: fix the cause and run the command again, or leave out bad records with --on-bad skip\\n"
run spool consume format -K=
expect_out 'a=b\n'
run spool produce passed -F '%k %v\n' --on-bad skip <in
expect_status 0
run spool consume passed -K=
expect_out 'a=b\nd=e\n'
# Known as soon as the line has ended, and not at the end of the input.
mkfifo open
exec 8<>open
printf 'c\n' >&8
run timeout 20 spool produce format -F '%k %v\n' <open
expect_status 5
exec 8>&-
# A length says what belongs to a field, and so does an end that is more than a line's.
printf 'k \0\0\0\003v\nw\n' | spool produce sized -F '%k %V{big32}%v\n'
expect_eq 'v w ' "$(spool consume sized | tr '\n' ' ')" 'a value with a length'
printf 'k a\nb\n--\nl c\n--\n' | spool produce parts -F '%k %v\n--\n'
run spool consume parts -F '%k=%v;'
expect_out 'k=a\nb;l=c;'
