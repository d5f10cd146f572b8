#!/bin/sh
# ctest: threads sample
# produce --transaction to a cluster: all of the input or nothing, as in a directory.
. "$(dirname "$0")/../common.sh"

start spool serve --listen 127.0.0.1:0 --print-address >address
eventually 10 grep -q BROKERS address
SPOOL_BOOTSTRAP_SERVER=$(sed -n 's/^BROKERS=//p' address)
export SPOOL_BOOTSTRAP_SERVER
unset SPOOL_DIR

run spool produce t --transaction -- sh -c 'echo a; exit 1'
expect_status 1
expect_err "spool: 'sh' exited with status 1\nspool: none of 1 record is stored\n"
run spool consume t
expect_ok
expect_out ''
printf 'k1:b\nk2:c\n' >two
run spool produce t --transaction -K: -H h=1 two
expect_ok
run spool consume t -F '%k %v %h\n'
expect_ok
expect_out 'k1 b h=1\nk2 c h=1\n'
run spool produce many --transaction --partitions 3 -- seq 1 100000
sed -i '/waiting for the cluster/d' err # a busy machine may take that long
expect_ok
spool consume many | sort -n >got
seq 1 100000 | cmp - got || fail 'other records than were given'

# consume --exec --to: several members, one of them killed again and again; each record once.
spool topics create source copied -p 4
seq 1 2000 | sed 's/.*/&:&/' | spool produce source -K:
for _ in 1 2 3 4; do
	start spool consume source -f -g g -X session.timeout.ms=6000 -X transaction.timeout.ms=3000 \
		--batch 20 --exec 'sed "s/^/x/"' --to copied
	sleep 0.7
	kill -9 "$pid"
	wait "$pid" 2>/dev/null || true
done
spool consume source -g g --batch 20 --exec 'sed "s/^/x/"' --to copied &
spool consume source -g g --batch 30 --exec 'sed "s/^/x/"' --to copied
wait $!
# What was open when one was killed is aborted when its time is up.
all_shown() {
	[ "$(records copied)" -ge 2000 ]
}
eventually 30 all_shown
spool consume copied | sort -t x -k 2 -n >got
seq 1 2000 | sed 's/^/x/' | cmp - got || fail 'not each record once'

# Where the command of one partition fails, what is stored of another's says nothing of it.
printf 'a\nb\n' | spool produce two -p 0 --partitions 2
printf 'c\nd\n' | spool produce two -p 1
# shellcheck disable=SC2016  # for the command
run timeout 60 spool consume two -f -g two --batch 10 --to beside \
	--exec 'x=$(cat)
	case $x in a*) until [ -e started ]; do sleep 0.02; done; touch failed; exit 1 ;; esac
	touch started; until [ -e failed ]; do sleep 0.02; done; sleep 0.1; echo "$x"'
expect_status 1
sed -i '/^hint: /d' err
expect_err 'spool: --exec: the command exited with status 1; two-0 is not committed from offset 0\n'
expect_eq 'two,0,0 two,1,2' "$(spool groups export two | paste -s -d ' ')" committed
run spool consume beside
expect_out 'c\nd\n'

# Commands that do not end.
run timeout 20 spool produce t --transaction --timeout 3s -- sh -c 'echo a; exec sleep 60'
expect_status 124
run timeout 20 spool produce t --transaction --timeout 3s -- sh -c 'echo a; exec sleep 60 >&-'
expect_status 124
expect_err "spool: 'sh' did not exit\nspool: none of 1 record is stored\n"
run spool consume t
expect_out 'b\nc\n'
