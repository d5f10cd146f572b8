#!/bin/sh
# What is not there, not allowed or too long: the status says which, the message names it, and
# nothing is harmed.
# ctest: sample
. "$(dirname "$0")/../common.sh"

printf 'a\nb\n' >in

# Not found.
run spool consume nope
expect_status 3
expect_out ''
expect_err_has 'spool: ' "'nope'"
run spool produce t --no-create <in
expect_status 3
expect_err_has "'t'"
expect_eq '' "$(find "$D" -mindepth 1 ! -name 'spool.*' ! -name '.*')" 'after --no-create'
run spool consume t -d "$T/missing"
expect_status 3
expect_err_has "$T/missing"
[ ! -e missing ] || fail 'consume made a directory'
run spool produce t -d "$T/made" <in
expect_ok
expect_eq 2 "$(spool consume t -d "$T/made" | wc -l)" 'in a new directory'
run spool consume t -d "$T/in"
[ "$status" -ne 0 ] || fail 'a file was taken for a directory'
expect_err_has "$T/in"
run spool produce t missing-file </dev/null
expect_status 1
expect_err_has "'missing-file'"

# Names that no topic may have.
long=$(printf '%0250d' 0)
for name in '' . .. a/b ../evil 'a b' 'a:b' "$long"; do
	run spool produce -t "$name" <in
	expect_status 2
	expect_out ''
	expect_err_has 'spool: ' topic
done
[ ! -e evil ] || fail 'a topic outside of the directory'
name=$(printf '%0249d' 0)
run spool produce "$name" <in
expect_ok

run spool produce kept <in
expect_ok

# Too long.
head -c 101 /dev/zero | tr '\0' x >long
printf 'short\n%s\nnext\n' "$(cat long)" >long.in
run spool produce limited --max-record-bytes 100 <long.in
expect_status 5
expect_err_has 'line 2' 100 'nothing is stored'
run sh -c 'cat long.in | spool produce limited --max-record-bytes 100'
expect_status 5
run spool consume limited
expect_out 'short\n'
run spool produce given --max-record-bytes 3 --value 123 --value 1234 --value 5
expect_status 5
expect_err_has 'line 2: 4 bytes or more, and --max-record-bytes is 3' 'stored 1 record'
expect_eq 123 "$(spool consume given)" 'what came before'
run spool produce given --max-record-bytes 3 --on-bad skip --value 1234 --value 5
expect_status 0
expect_eq 5 "$(spool consume given -n 1)" 'what came behind'
# The limit is the record's: neither its delimiter counts, however it comes, nor what makes its text
# longer.
fits() {
	printf %s "$1" >fits.in
	printf %s "$2" >fits.end
	shift 2
	run sh -c '(cat fits.in; sleep 0.2; cat fits.end) | spool produce fits --max-record-bytes 5 "$@"' \
		- "$@"
	expect_ok
	expect_eq 12345 "$(spool consume fits -n 1 -K '')" "$*"
}
fits_not() {
	printf %s "$1" >fits.in
	shift
	run spool produce fits --max-record-bytes 5 "$@" fits.in
	expect_status 5
	expect_err_has '6 bytes or more, and --max-record-bytes is 5'
}
nl='
'
cr=$(printf '\r')
fits 12345 ''
fits "12345$cr" "$nl" -D '\r\n'
fits_not "123456$cr$nl" -D '\r\n'
fits_not "12345$cr" -D '\r\n'
fits 12345 "$nl" -F '%v\n'
fits_not "123456$nl" -F '%v\n'
fits 12345 '' -F %v
fits_not 123456 -F %v
fits '5 12345' "$nl" -F '%S %v\n'
fits_not "6 123456$nl" -F '%S %v\n'
fits '3132333435' "$nl" -F '%v{hex}\n'
fits '12:34' "5$nl" -K :
fits_not "12:3456$nl" -K :
fits '{"key":"12","value":"\u0033\u0034\u0035"}' "$nl" -J
fits_not '{"key":"12","value":"3456"}' -J

head -c 70000000 /dev/zero >huge
run spool produce too-long <huge
expect_status 5
expect_err_has 'line 1'
grep -Eq '67108864|64 ?Mi?B?' err || fail 'the limit is not named'
rm huge

# Standard output that is closed or full; spool's own files must not take its place.
find "$D" -type f ! -name 'spool.*' -exec cksum {} + | sort >before
status=0
spool consume kept >&- 2>err || status=$?
expect_status 1
expect_err_has 'spool: '
status=0
spool consume kept >/dev/full 2>err || status=$?
expect_status 1
expect_err_has 'no space left on device'
find "$D" -type f ! -name 'spool.*' -exec cksum {} + | sort >after
cmp before after || fail 'reading changed a file'
status=0
spool produce kept <&- 2>err >out || status=$?
expect_status 1
expect_err_has 'spool: '
expect_eq 2 "$(records kept)" 'records after a closed stdin'

# A directory of a newer spool is left alone.
mkdir newer
run spool produce t -d "$T/newer" <in
expect_ok
printf 'spool topics 999\n' >newer/spool.topics
find newer -type f ! -name spool.locks -exec cksum {} + | sort >before
run spool produce t -d "$T/newer" <in
expect_status 1
expect_err_has 'spool.topics' version 999
run spool consume t -d "$T/newer"
expect_status 1
expect_err_has 'spool.topics' version 999
find newer -type f ! -name spool.locks -exec cksum {} + | sort >after
cmp before after || fail 'a file in a newer directory was changed'

# What a pause ended within a record is not stored, and said.
mkfifo paused
exec 3<>paused
printf 'a\nxx' >&3
run spool produce paused --timeout 300ms <&3
exec 3>&-
expect_status 124
expect_err_has 'the last 2 bytes read had no final delimiter and are not stored' 'no input'
expect_eq 1 "$(spool consume paused | wc -l)" 'records'

# What is wrong with an option is found before anything is made.
run spool produce t -F %Q -d "$T/not-made" <in
expect_status 2
expect_err_has "unknown verb '%Q'"
[ ! -e not-made ] || fail 'a directory was made'

# A partition that a topic lacks: what helps is said.
printf '{"value":"a","partition":0}\n{"value":"b","partition":1}\n' >in
spool topics create one
run spool produce one -J in
expect_status 5
expect_err_has "'in' line 2: topic 'one' has no partition 1; it has 1" 'spool topics alter one -p' --partitioner
run spool topics alter one -p 2
run spool produce one -J in
expect_status 0
spool topics create new
run spool consume one -g g -J --exec 'sed s/partition.:0/partition\":1/' --to new
expect_status 5
expect_err_has "topic 'new' has no partition 1; it has 1" 'spool topics alter new -p'

# A partition that a new topic would not have makes no topic.
run spool produce never-made -p 3 --value x
expect_status 3
expect_err_has "'never-made' does not exist " ", and would have no partition 3"
run spool topics describe never-made
expect_status 3
