#!/bin/sh
# --offsets-file, and a topic that is deleted and made again: its offsets are not those of the new
# one.
. "$(dirname "$0")/../common.sh"

id_of() {
	spool topics list --format json | jq -r --arg t "$1" '.[] | select(.topic == $t) | .topic_id'
}
need jq
seq 5 | spool produce n
seq 3 | spool produce other
run spool consume n other --offsets-file f
expect_ok
grep -v ' spool\.read=' f >plain
expect_file plain "# n $(id_of n)\nn 0 5\n# other $(id_of other)\nother 0 3\n"
spool topics delete n -y 2>deleting
seq 101 110 | spool produce n --partitions 1
run spool consume n --offsets-file f
expect_ok
expect_out "$(seq -s '\n' 101 110)\n"
grep -v ' spool\.read=' f >plain
expect_file plain "# n $(id_of n)\nn 0 10\n# other $(id_of other)\nother 0 3\n"
run spool reset-offsets -g g --from-file f -y
expect_status 0
expect_eq 'n,0,10 other,0,3 ' "$(spool groups export g | tr '\n' ' ')" 'offsets that were taken over'

# Lines by hand, with no id or none that fits the form, count for whatever topic is there.
printf '# n 7\n# my notes on n\nn 0 8\n' >f
run spool consume n --offsets-file f
expect_ok
expect_out '109\n110\n'

# While it is followed.
spool consume n -f --retry --offsets-file follow >shown 2>err &
pid=$!
pids="$pids $pid"
eventually 40 lines shown 10
eventually 40 grep -qx 'n 0 10' follow
spool topics delete n -y 2>deleting
seq 201 215 | spool produce n
eventually 40 lines shown 25
eventually 40 grep -qx 'n 0 15' follow
kill -TERM "$pid"
finish "$pid" 40
expect_status 143
(seq 101 110 && seq 201 215) | cmp - shown || fail 'not each record of both topics'
