#!/bin/sh
# ctest: long slow
# Kills at each step: of a backup, which leaves the previous state or the new one, and of a
# pipeline's transaction, which both kinds of backup then have in full or not at all.
. "$(dirname "$0")/../common.sh"
need strace
strace -o /dev/null true || skip 'strace cannot trace'
export ASAN_OPTIONS="${ASAN_OPTIONS-}:detect_leaks=0"

# killed CALLS N ARG..: false if spool ended before its Nth such call.
killed() {
	calls=$1 nth=$2
	shift 2
	run strace -f -o /dev/null -e "trace=$calls" -e "inject=$calls:signal=KILL:when=$nth" spool "$@"
	[ "$status" -ne 0 ] || return 1
	expect_status 137
}
state() {
	spool consume -d "$1" --include '.*' -F '%t %o %v\n' | sort | cksum
	spool groups export g -d "$1"
	cat "$1/spool.topics"
}

for topic in a b gone; do seq 10000 | spool produce $topic; done
spool consume a -g g -c 1 >/dev/null
spool topics backup previous
old=$(state "$D")
for topic in a b new; do echo more | spool produce $topic; done
spool consume a -g g -c 1 >/dev/null
spool topics delete gone -y
new=$(state "$D")
seen=
for call in /^rename /^link /^fsync; do
	n=0
	while n=$((n + 1)) && rm -rf bak restored && cp -a previous bak &&
		killed $call $n topics backup bak -y; do
		cp -r bak restored
		case $(state restored) in
		"$old") seen="$seen old" ;;
		"$new") seen="$seen new" ;;
		*) fail "a mixture after call $n of $call" ;;
		esac
		spool topics backup bak -y -q
		expect_eq "$new" "$(state bak)" "the rerun after call $n of $call"
	done
done
case $seen in *old*new*) ;; *) fail "the kills left only:$seen" ;; esac

# exact DIR: the record after the transaction is visible, and the job ends with each result once.
# With -u after DIR, results may repeat.
exact() {
	rm -rf restored
	cp -r "$1" restored
	spool topics verify --internal -q -d restored
	# So that no consumer ends a transaction that the backup has left open.
	rm -rf restored/__transaction_state-0
	spool consume -d restored out | grep -q after || fail "$1 hides a record after write $n"
	spool consume -d restored in -g job --to out
	expect_eq '1 2 3 4 after' "$(spool consume -d restored out | sort ${2:+"$2"} | xargs)" \
		"$1 after write $n"
}
spool topics create -d base in -p 2
for p in 0 1; do echo $((p + 1)) | spool produce -d base in -p $p; done
spool consume -d base in -g job --to out
for p in 0 1; do echo $((p + 3)) | spool produce -d base in -p $p; done
n=0
closed=0
while n=$((n + 1)) && rm -rf "$D" bak replayed && cp -r base "$D" &&
	killed pwrite64 $n consume in -g job --to out; do
	echo after | spool produce out -p 0
	for _ in interrupted completed; do
		spool topics backup bak
		if grep -q ^added bak/spool.backup; then closed=$((closed + 1)); fi
		exact bak
		run spool replay in out --verbatim --groups job --to-dir replayed
		expect_status 0
		if grep -q 'may repeat' err; then
			exact replayed -u
		else
			exact replayed
		fi
		spool consume in -g job --to out
		spool consume out >/dev/null # writes the markers that are still missing
	done
	expect_eq "$(cat "$D"/out-*/*.log | cksum)" "$(cat replayed/out-*/*.log | cksum)" 'the rerun'
done
[ $closed -ge 6 ] || fail "only $closed kills were within the transaction"
