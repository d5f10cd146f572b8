#!/bin/sh
# ctest: long sample slow
# replay --groups: on the target a group reads exactly what it had not read on the source.
. "$(dirname "$0")/../common.sh"
need_librdkafka
serve_cluster remote
here="--dir=$D"
there="--bootstrap-server=$b"

# unread GROUP TOPIC WHERE [FILTER..]
unread_of() {
	group=$1
	shift
	spool consume -q -g "$group" --commit never -F '%p %k %v\n' "$@" | sort -s -k 1,1
}
# agree GROUP TOPIC SOURCE TARGET [FILTER..]
agree() {
	agree_group=$1 topic=$2 source=$3 target=$4
	shift 4
	unread_of "$agree_group" "$topic" "$source" "$@" >want
	unread_of "$agree_group" "$topic" "$target" >got
	cmp -s want got || fail "$agree_group reads $(wc -l <got) records of $topic, not $(wc -l <want)"
}
# place GROUP TOPIC OFFSET
place() {
	spool reset-offsets "$here" -g "$1" -t "$2" --to-offset "$3" --execute >/dev/null 2>&1
}
copy() {
	spool replay "$here" --speed max --to-bootstrap-server "$b" "$@"
}
offset_is() {
	[ "$(spool groups export "$1" "$there" 2>/dev/null)" = "$2" ]
}

# Markers, compaction gaps and a trimmed start, through a backup and on to a cluster.
spool topics create state "$here" -p 2 -c cleanup.policy=compact,delete
for round in 1 2 3 4 5; do
	seq 40 | awk -v r=$round '{ print "k" ($1 % 3 ? $1 : r "-" $1) ":" r "." $1 }' |
		spool produce state "$here" -K: --transaction
done
spool topics compact state "$here" >/dev/null
spool topics trim -y state "$here" -o 25 >/dev/null
spool consume state "$here" -g half -c 30 >/dev/null
spool consume state "$here" -g whole >/dev/null
place first state 0
spool replay state "$here" --verbatim --to-dir backup --groups half,whole,first
run spool replay state -d backup --speed max --to-bootstrap-server "$b" --groups half,whole --groups first
expect_status 0
expect_err_has 'other offsets than in the backup'
for name in half whole first; do agree "$name" state "$here" "$there"; done
[ -n "$(unread_of half state "$there")" ] || fail 'the group was not half finished'

# Identical records, a filter, records that the target had before, and --groups in a later run only.
yes 'same
other' | head -n 600 | spool produce twins "$here" --timestamp 1767225600000
spool topics create twins "$there" -c retention.ms=-1
yes same | head -n 7 | spool produce twins "$there" --timestamp 1767225600000
copy twins --resume twins.state --grep same -c 100
copy twins --resume twins.state --grep same
for offset in 0 411 200 600; do
	place g twins "$offset"
	copy twins --resume twins.state --grep same --groups g
	agree g twins "$here" "$there" --grep same
done
place now twins 333
spool replay twins "$here" --speed max --to-dir renewed --timestamps now --origin-headers --groups now
agree now twins "$here" --dir=renewed

# What others wrote to the target after the copy is unread.
echo later | spool produce twins "$there"
spool groups delete g "$there"
copy twins --resume twins.state --grep same --groups g
expect_eq '0  later' "$(unread_of g twins "$there")"

# A group that has read further on the target is not rewound.
spool consume twins "$there" -g g >/dev/null
run copy twins --resume twins.state --grep same --groups g
expect_status 0
expect_err_has 'has read further'
expect_eq '' "$(unread_of g twins "$there")"

# Copies in parts: unread records of an earlier part are not skipped.
seq 10 | spool produce parts "$here"
place p parts 2
copy parts --until 5
run copy parts --from 5 --groups p
expect_err_has 'may read records again'
expect_eq 10 "$(unread_of p parts "$there" | wc -l)"

# Nor are those of a topic that was deleted and created again.
seq 10 | spool produce reborn "$here"
place r reborn 2
copy --include reborn --resume reborn.state --groups r
spool topics delete -y reborn "$here"
seq 11 13 | spool produce reborn "$here"
place r reborn 1
run copy --include reborn --resume reborn.state --groups r
expect_err_has 'there before the copy'
expect_eq 11 "$(unread_of r reborn "$there" | wc -l)"

# Identical records that only an origin header tells apart.
for origin in a b b; do yes x | head -n 3 | spool produce origins "$here" -H spool.origin.topic=$origin; done
place h origins 4
copy origins --header spool.origin.topic=b --timestamps now --groups h
agree h origins "$here" "$there" --header spool.origin.topic=b

# Offsets that were applied untranslated are corrected.
seq 10 | spool produce stale "$here"
spool topics trim -y stale "$here" -o 4 >/dev/null
place s stale 5
spool topics create stale "$there"
echo stale,0,0 >zero.csv
spool reset-offsets "$there" -g s --from-file zero.csv --execute >/dev/null 2>&1
copy stale --groups s
agree s stale "$here" "$there"

# Under -f the group follows, except while it is active on the target.
seq 4 | spool produce live "$here"
start spool replay live "$here" -f --resume live.state --to-bootstrap-server "$b" --groups l 2>said
forwarder=$pid
eventually 30 grep -q 'waiting for its first commit' said
spool consume live "$here" -g l -c 1 >/dev/null
eventually 30 offset_is l live,0,1
start spool consume live "$there" -g l -f --commit never >member
eventually 30 lines member 3
spool consume live "$here" -g l -c 2 >/dev/null
eventually 30 grep -q "group 'l' is active on the target" said
offset_is l live,0,1 || fail 'an active group was moved'
kill "$pid"
eventually 30 offset_is l live,0,3
kill "$forwarder"
finish "$forwarder" 30

# A group below the target's log start stays there while it advances on the source.
seq 100 | spool produce cut "$here"
copy cut --resume cut.state
spool topics trim -y cut "$there" -o 50 >/dev/null 2>&1
place c cut 10
start spool replay cut "$here" -f --resume cut.state --to-bootstrap-server "$b" --groups c
eventually 30 offset_is c cut,0,50
place c cut 55
eventually 30 offset_is c cut,0,55
kill "$pid"
finish "$pid" 30

# Offsets that a restored target no longer has are not committed.
seq 5 | spool produce short "$here"
spool replay short "$here" --speed max --to-dir restored --resume short.state
cp -a restored earlier
seq 6 10 | spool produce short "$here"
spool replay short "$here" --speed max --to-dir restored --resume short.state
place s short 10
spool replay short "$here" --speed max --to-dir earlier --resume short.state --groups s --skip-doubtful -q
expect_eq short,0,5 "$(spool groups export s -d earlier)"

# From a cluster, and by a file of version 1, which does not say where the copy began.
spool replay state "$there" --speed max --to-dir back --groups half
agree half state "$here" --dir=back
seq 3 | spool produce old "$here"
seq 2 | spool produce old -d back
cp "${script%/*}/replay_v1.state" old.state
place o old 2
spool replay old "$here" --speed max --to-dir back --resume old.state --groups o
expect_eq '1 2 3' "$(spool consume old -d back | paste -s -d ' ')"
agree o old "$here" --dir=back
seq 3 | spool produce older "$here"
printf '2\n1\n2\n' | spool produce older -d back
cp "${script%/*}/replay_v2.state" older.state
place o older 1
spool replay older "$here" --speed max --to-dir back --resume older.state --groups o --timestamps now
agree o older "$here" --dir=back

run copy state --groups hlaf
expect_status 3
expect_err_has "group 'hlaf' does not exist"
run copy state twins --to-topic merged --groups half
expect_status 2
spool topics create wide "$there" -p 3
run copy state --to-topic wide --groups half
expect_status 2
expect_err_has repartitioned
expect_eq '' "$(spool consume wide "$there")"
