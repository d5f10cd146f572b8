#!/bin/sh
# ctest: slow
# topics backup: what a backup has, what a rerun copies, and what it keeps or refuses.
. "$(dirname "$0")/../common.sh"

backup() {
	run spool topics backup bak "$@"
}
# same PARTITION..: the segments have the bytes of the source's.
same() {
	for name in "$@"; do
		expect_eq "$(cat "$D/$name"/*.log | cksum)" "$(cat "bak/$name"/*.log | cksum)" "$name"
	done
	spool topics verify --internal -d bak >verified 2>&1 || fail "$(cat verified)"
}
saved() {
	spool consume -d bak "$@" | paste -sd,
}

spool topics create big -c segment.bytes=1048576
spool topics create keys -c cleanup.policy=compact
spool topics create empty -p 2
seq 300000 | spool produce big --batch-bytes 16k
printf 'a:1\nb:1\n' | spool produce keys -K:
seq 5 >input
spool produce t input --resume load --transaction
spool consume t -g g -c 2 >/dev/null
echo password | spool serve users create alice
chmod 700 "$D"
backup
expect_ok
expect_out ''
same big-0 keys-0 t-0 __consumer_offsets-0
for file in "$D/spool.topics" "$D/spool.security" "$D"/spool.commits-*; do
	cmp "$file" "bak/${file##*/}"
done
expect_eq '700 600' "$(stat -c %a bak bak/spool.security | xargs)" modes
cp -r bak first
cp load load.copy
spool produce -d first t input --resume load.copy --transaction
expect_eq 5 "$(spool consume -d first t | wc -l)" 'records after resuming'

# A rerun leaves the copied segments alone, and follows compaction, trimming and configs.
stat -c '%n %i %s' bak/big-0/*.log >before
echo more | spool produce big
echo a:2 | spool produce keys -K:
spool topics compact keys >/dev/null
spool topics alter t -c retention.ms=30d >/dev/null
backup
expect_ok
same big-0 keys-0
stat -c '%n %i %s' bak/big-0/*.log | sed '$d' | cmp - before
cmp "$D/spool.topics" bak/spool.topics
spool topics trim big -o 100000 -y
backup
expect_ok
same big-0
expect_eq 100001 "$(saved big -c 1)"

# Refused, even with -y.
refused() {
	run spool topics backup "$1" -y
	expect_status 4
	expect_err_has "$2"
}
mkdir other
touch other/notes
refused other 'not a backup'
expect_eq notes "$(ls -A other)"
echo 1 | spool produce -d stranger t
refused stranger 'not a backup'
spool topics backup -d stranger strangers
refused strangers 'another directory'
for change in 'produce t --value x' 'produce empty --value x' 'consume t -g g' 'topics create new' \
	'topics trim t -o 1 -y' 'topics delete t -y'; do
	rm -rf used
	cp -r bak used
	spool topics backup used
	# shellcheck disable=SC2086  # several words
	spool -d used $change >/dev/null
	refused used 'written to since'
done
run spool topics backup "$D/inside"
expect_status 2
for version in 1 2; do
	mkdir -p fixture
	cp "$(dirname "$script")/backup_v$version.manifest" fixture/spool.backup
	refused fixture 'another directory'
done

# A lost or recreated topic is kept with its offsets, while the others go on.
kept() {
	echo "$1" | spool produce big
	spool consume big -g g >/dev/null
	backup
	expect_status 4
	expect_err_has "$1"
	same big-0
	expect_eq "$2" "$(saved t)"
	expect_eq "$(spool groups export g | grep ^big) $3" "$(spool groups export g -d bak | xargs)"
}
spool topics delete t -y
kept 'no longer exists' 1,2,3,4,5 t,0,2
echo new | spool produce t
spool consume t -g g >/dev/null
kept recreated 1,2,3,4,5 t,0,2
backup -y
expect_status 0
same t-0 __consumer_offsets-0

# So is an older one, also after it has grown past the backup.
cp -r bak older
echo newer | spool produce t
spool consume t -g g >/dev/null
backup
expect_ok
rm -r "$D"
cp -r older "$D"
kept 'is older' new,newer t,0,2
seq 3 | spool produce t
kept 'offset 1 of t-0' new,newer t,0,2
backup -y
expect_status 0
same t-0 __consumer_offsets-0

# Damage in the source does not replace a good copy, nor does its repair.
printf X | dd of="$D/t-0/00000000000000000000.log" bs=1 seek=68 conv=notrunc status=none
echo 4 | spool produce t
backup
expect_status 6
expect_eq new,1,2,3 "$(saved t)"
run spool topics repair t -y
kept 'offset 0 of t-0' new,1,2,3 t,0,1
spool topics delete t -y
backup -y
expect_status 0
[ ! -e bak/t-0 ] || fail 'the discarded topic is left'

# A segment file that was removed does not pass for retention or compaction.
segment() {
	find "$D/$1-0" -name '*.log' | sort | sed -n "$2p"
}
removed() {
	seq -f '%0100g:' 40000 | spool produce "$1" -K: --config-topic segment.bytes=1048576 \
		--config-topic "$2"
	spool topics compact "$1" -q >/dev/null
	backup
	expect_ok
	rm "$(segment "$1" "$3")"
	backup
	expect_status 4
	expect_err_has "topic '$1' has lost records"
	expect_eq 40000 "$(spool consume -d bak "$1" | wc -l)" "records of $1"
	spool topics delete "$1" -y
	backup -y
	expect_status 0
}
removed oldest cleanup.policy=delete 1
removed oldest-compacted cleanup.policy=compact,delete 1
removed middle cleanup.policy=compact,delete 2
removed far-below-limit retention.bytes=1000000000 1

# Where spool may have deleted it, the run names the offsets that it drops.
base() {
	basename "$(segment "$1" "$2")" .log | sed 's/^0*\(.\)/\1/'
}
# named TOPIC CONFIG SEGMENT CMD..: CMD runs after the removal.
named() {
	topic=$1
	seq -f '%0100g:' 40000 | spool produce "$1" -K: --config-topic segment.bytes=1048576 \
		--config-topic "$2" --batch-bytes 16k
	backup
	expect_ok
	range="$(base "$1" "$3") to $(($(base "$1" $(($3 + 1))) - 1)) of $1-0"
	rm "$(segment "$1" "$3")"
	shift 3
	"$@" >/dev/null 2>&1
	backup
	expect_status 0
	expect_err_has "drops offsets $range,"
	backup
	expect_ok
	spool topics delete "$topic" -y
	backup -y
}
rewrite() {
	# Each of these offsets could have had a tombstone.
	yes k:v | head -n 20000 | spool produce rewritten -K:
	seq -f '%0100g:' 1 | spool produce rewritten -K:
	spool topics compact rewritten
}
named near-limit retention.bytes=6000000 1 true
named rewritten cleanup.policy=compact 2 rewrite

# The backup follows what spool itself deletes in whole segments, but a lowered limit only with -y.
seq -f '%0100g' 40000 | spool produce shrinks --config-topic segment.bytes=1048576 --timestamp 3d
backup
spool topics trim shrinks -y -q -o "$(base shrinks 2)"
backup
expect_status 0
for change in '-c retention.bytes=2MB' '--delete-config retention.bytes -c retention.ms=1d'; do
	# shellcheck disable=SC2086  # several words
	spool topics alter shrinks $change -y -q
	backup
	expect_status 4
	expect_err_has "topic 'shrinks' has a lowered retention."
	backup -y
	expect_status 0
done
# Expired records go without a message.
spool topics compact shrinks -q >/dev/null
backup
expect_ok
same shrinks-0

# A torn batch is left out, and an interrupted compaction is completed.
echo b:2 | spool produce keys -K:
mv "$D/keys-0/00000000000000000000.log" "$D/keys-0/00000000000000000000.log.swap"
for active in "$D"/big-0/*.log; do :; done
printf '\0\0\0' >>"$active"
backup
expect_ok
same
expect_eq b:1,a:2,b:2 "$(saved keys -K:)"

# Offloaded records are named, and not even deleting them in a backup changes the store.
spool topics tier "file://$T/store"
spool topics create cold -c remote.storage.enable=true -c local.retention.bytes=0
seq 3 | spool produce cold
spool topics offload cold --roll
find store -type f -exec cksum {} + | sort >before
backup
expect_status 0
expect_err_has 'cold-0: offsets 0 to 2 are only in the tiered store'
expect_eq 1,2,3 "$(saved cold)"
spool topics delete cold -y -d bak
find store -type f -exec cksum {} + | sort | cmp - before

# What a killed run leaves is harmless beside an earlier backup, and no backup without one.
mkdir -p first/spool.staging never/spool.staging
: >never/spool.locks
run spool topics verify -d first
expect_status 0
run spool topics verify -d never
expect_status 6
spool topics verify -d never 2>&1 | grep -q 'an unfinished backup' || fail 'the cause is not named'
