#!/bin/sh
# ctest: slow long sample
# The same commands print the same, and end with the same status, in a directory, in one that a
# server has, and on a cluster: a served directory, and with $SPOOL_TEST_CLUSTER that one too. On
# stderr only whether anything is said is compared: a cluster has its own words.
. "$(dirname "$0")/../common.sh"
need_librdkafka

# step NAME CMD..: notes what it prints and how it ends.
step() {
	name=$1
	shift
	run "$@"
	said=
	[ ! -s "$T/err" ] || said=' and says something'
	{
		echo "== $name: status $status$said"
		cat "$T/out"
	} >>"$way.log"
	cp "$T/err" "$way.$name.err"
}
# In a pipe: what CMD, who reads it, and its status.
head_of() {
	{
		spool "$@"
		echo $? >code
	} | head -n 1 | wc -l
	cat code
}
one_by_one() {
	for _ in 1 2 3 4 5 6 7 8 9 10 11; do
		spool consume ten -g g -c 1 || return
	done
}
follow() {
	spool consume typed -f --retry -c 2 --timeout 60s >followed &
	follower=$!
	(
		echo a
		eventually 30 grep -qs a followed
		echo b
	) | spool produce typed
	wait $follower
	cat followed
}

# +N that is not there yet.
late_nth() {
	spool consume few more -f -n +5 -c 3 --timeout 60s >shown &
	follower=$!
	eventually 30 grep -qs 'ready 5' shown
	seq 4 6 | spool produce few
	wait $follower
	cat shown
}
# What -c gives back is not copied.
copied() {
	{
		spool produce copied -T -c 2
		cat
	} <in
}

scenarios() {
	step bytes-in spool produce bytes -w ../b --config-topic max.message.bytes=6000000
	step bytes-out sh -c "spool consume bytes -D '' | cmp - ../b"
	step many-in spool produce many ../lines --partitions 3
	step many-out sh -c 'spool consume many | sort -n | cmp - ../lines'
	printf 'a\n\nb' >in
	step empty-in spool produce t in
	step empty spool consume t -F '%S|%s\n'
	printf 'k1:v\nk2:\nk3:null\n' >in
	step tombstones-in spool produce keys -K: -Z in
	step tombstones spool consume keys -F '%k %V %v %o %p\n'
	step empty-values-in spool produce values -K: in
	step empty-values spool consume values -F '%k %V %v\n'
	printf 'k:v\nnokey\n' >in
	step bad-line spool produce strict -K: in
	step bad-line-stored spool consume strict -F '%k=%v\n'
	step keyless spool produce strict -K: --on-bad keyless in
	step keyless-stored spool consume strict -F '%K %v\n'
	step skipped spool produce strict -K: --on-bad skip in
	step leaver head_of consume many
	seq 0 9 >in
	step ten spool produce ten in
	step one-by-one one_by_one
	step nothing-left spool consume ten -g g --fail-empty
	step follow follow
	awk 'BEGIN { for (i = 1; i <= 40; i++)
		printf "{\"value\":\"%d\",\"partition\":%d,\"timestamp\":%.0f}\n", i, i * 5 % 8, 1767225600000 + i * 7 % 41 }' >in
	step times-in spool produce times -J --partitions 8 --config-topic retention.ms=-1 in
	for n in 1 5 1000 +2 +39; do
		step "tail$n" spool consume times -n $n -F '%v %p %T\n'
	done
	seq 3 | spool produce few
	seq -f 'ready %.0f' 5 | spool produce more
	step late-nth late_nth
	seq 5 >in
	step copied copied
	step json spool consume times -J -n 3
	for spec in start end 3 -2 +1 1:3 :1 @2026-01-01T00:00:00.020Z @1767225600010:1767225600030 @2030-01-01; do
		step "from$spec" spool consume times -o "$spec" -p 0,3 -F '%v\n'
	done
	step plan spool reset-offsets -g g -t ten --to-offset 4 --format csv
	step unchanged spool groups export g
	step kept spool reset-offsets -g g -t ten --to-current --export
	cp "$T/out" kept
	step reset spool reset-offsets -g g -t ten --shift-by -3 --execute --format tsv
	step after-reset spool consume ten -g g
	step restored spool reset-offsets -g g --from-file kept --execute --format tsv
	step at-time spool reset-offsets -g times -t times --to-datetime 2026-01-01T05:30:00.020+05:30 --format csv
	step behind-the-end spool reset-offsets -g times -t times:0 --to-datetime 2030-01-01 --format csv
	step clamped spool reset-offsets -g g -t ten --to-offset 99 --format csv
	step strict spool reset-offsets -g g -t ten --to-offset 99 --strict
	step groups spool groups list
	step described spool groups describe g --format csv
	step unknown-group spool groups describe nosuch
	step unknown-topic spool consume nosuch
	step no-partition spool consume t -p 7
	step contradiction spool consume t -n 1 -o 1
	step txn-aborted spool produce txn --transaction -- sh -c 'echo a; exit 3'
	step txn spool produce txn --transaction -K: -H h=1 -- printf 'k1:b\nk2:c\n'
	step txn-out spool consume txn -F '%k %v %h\n'
	# shellcheck disable=SC2016  # for the command's shell
	step exec spool consume ten -g e --exec 'read -r x; [ "$x" != 5 ] && echo "<$x>"'
	step exec-to spool consume ten -g x --batch 4 --exec 'paste -s -d +' --to sums
	step sums spool consume sums
	step sums-committed spool groups export x
	# shellcheck disable=SC2016
	step exec-to-fails spool consume ten -g y --exec 'read -r x; echo "$x"; [ "$x" != 3 ]' --to three
	step three spool consume three
	step three-committed spool groups export y
	step nothing-open spool topics abort txn -y
	step offsets spool topics offsets times
	step trim spool topics trim times -o 2 -p 0,3 -y
	step trimmed spool topics offsets times --at start
	step exists spool topics create ten
	step alter spool topics alter ten -p 2 -c retention.ms=7200000
	step deleted spool topics delete ten -y
	step gone spool consume ten
	step list spool topics list
}
# run_in WAY [NAME=VALUE]: what all of it prints, to WAY.log.
run_in() {
	way=$1
	mkdir "$T/$way.d"
	cd "$T/$way.d"
	export "${2?}"
	scenarios
	cd "$T"
	mv "$way.d/$way.log" .
}
same() {
	cmp -s directory.log "$1.log" || {
		diff -U 2 directory.log "$1.log" | head -n 60
		tail -n 1 "$1.d"/*.err | grep -A 1 '^spool' -B 1 || true
		: >out
		fail "$1: something is not as in a directory"
	}
}

noise 5000000 >b
seq 1 100000 >lines
run_in directory SPOOL_DIR="$D"
grep -q '== txn-out: status 0$' directory.log || fail 'the directory'

mkdir served cluster
start spool serve -d "$T/served" --listen 127.0.0.1:0 --print-address >served.address
start spool serve -d "$T/cluster" --listen 127.0.0.1:0 --print-address >cluster.address
eventually 30 grep -q BROKERS served.address
eventually 30 grep -q BROKERS cluster.address
run_in served SPOOL_DIR="$T/served"
same served
unset SPOOL_DIR
run_in cluster "SPOOL_BOOTSTRAP_SERVER=$(sed -n 's/^BROKERS=//p' cluster.address)"
same cluster
if [ -n "${SPOOL_TEST_CLUSTER-}" ]; then
	run_in other SPOOL_BOOTSTRAP_SERVER="$SPOOL_TEST_CLUSTER"
	same other
fi
