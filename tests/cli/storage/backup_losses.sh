#!/bin/sh
# ctest: slow
# topics backup: what it keeps after damage, replaces in itself, and names as left out.
. "$(dirname "$0")/../common.sh"

first=t-0/00000000000000000000
backup() {
	run spool topics backup bak "$@"
}
afresh() {
	rm -rf "$D" bak
	spool topics create t "$@"
}
put() {
	printf '%s\n' "$@" | spool produce t -K: -Z
}
compact() {
	spool topics compact t -q >/dev/null
}
# damage FILE TEXT: overwrites the first byte of TEXT.
damage() {
	printf '#' | dd of="$1" bs=1 seek="$(grep -aboe "$2" "$1" | tail -n 1 | cut -d: -f1)" \
		conv=notrunc status=none
}
table() {
	spool consume t -d bak --last-per-key -K: | grep -v ':$' | sort | xargs
}

# A value, a key or a tombstone that repair removed is kept, also once its traces are gone.
for lost in second single deleted; do
	for after in nothing busy tidied; do
		afresh -c cleanup.policy=compact
		for record in a:first deleted:1 a:second b:single deleted: z:1; do put $record; done
		backup
		taken=$(sed -n 's/^taken //p' bak/spool.backup)
		damage "$D/$first.log" $lost
		run spool topics repair t -y
		case $after in
		busy) put z:2 z:3 z:4 && compact ;;
		tidied) rm "$D"/t-0/spool.cut-* && put z:2 z:3 z:4 && compact ;;
		esac
		for _ in 1 2; do
			backup
			expect_status 4
		done
		expect_err_has 'has lost records' 'spool topics restore bak t'
		expect_eq 'a:second b:single z:1' "$(table)" "$lost, $after"
		grep -qx "kept t $taken" bak/spool.backup || fail 'the earlier moment is not recorded'
	done
done
backup -y
expect_status 0
! grep -q ^kept bak/spool.backup || fail 'the topic still counts as kept'

# So is a key whose update was lost after compaction had removed the value that the backup has.
afresh -c cleanup.policy=compact
put a:first z:1
backup
for record in a:second z:2; do put $record; done
compact
damage "$D/$first.log" second
run spool topics repair t -y
rm "$D"/t-0/spool.cut-*
put z:3 z:4
compact
backup
expect_status 4
expect_eq 'a:first z:1' "$(table)"

# A file that was cut between two batches leaves no trace after a compaction, so its end is named.
afresh -c cleanup.policy=compact
put a:1
size=$(wc -c <"$D/$first.log")
put b:1
compact
backup
truncate -s "$size" "$D/$first.log"
put z:1 z:2 z:3
compact
backup
expect_err_has 'drops offsets 1 to 1 of t-0'

# Tombstones that came and went between two runs are no loss.
afresh -c cleanup.policy=compact -c delete.retention.ms=0
put a:1 b:1 c:1 d:1 d:
backup
put a: b:2
purged() {
	compact && [ "$(records t)" -eq 2 ]
}
eventually 30 purged
backup
expect_ok
expect_eq 'b:2 c:1' "$(table)"

# Configs that a rebuilt catalogue lacks are kept until the hint is followed.
damage "$D/spool.topics" compact
run spool topics repair -y
backup
expect_status 4
grep -q compact bak/spool.topics || fail 'the configs are gone'
rm "$D"/spool.bad-*
cp -a bak tidied
spool topics backup tidied 2>&1 | grep -q cleanup.policy=compact || fail 'the configs are not named'
sed -n 's/^hint: to set them again, run: //p' err | sh >/dev/null 2>&1
backup
expect_ok

# Any removed file comes back, and so does an overwritten segment.
afresh
put a:value
backup
find bak | sort >files
for file in t-0 $first.log $first.index $first.timeindex t-0/partition.metadata \
	t-0/leader-epoch-checkpoint t-0/spool.state spool.topics; do
	rm -r "bak/$file"
	backup
	expect_status 0
	find bak | sort | cmp - files
done
damage bak/$first.log value
backup
expect_err_has 'removed or damaged'
expect_eq a:value "$(table)"
rm bak/$first.log
spool topics delete t -y
backup
expect_status 6
expect_err_has 'cannot be replaced'

# named TEXT: this run says it, and the next is silent.
named() {
	backup
	expect_status 0
	expect_err_has "$1"
	backup
	expect_ok
}
afresh
echo 1 >input
spool produce t input --resume "$D/job"
named "leaves out '$D/job'"
echo 2 >>input
spool produce t input --resume "$D/job"
touch "$D/job.tmp"
backup
expect_ok
run spool topics restore bak -d restored
expect_err_has 'resume file'
mkdir "$D/notes"
named "$D/notes"
touch "$D/t-0/readme"
named t-0/readme

# A broker's default is named even after it has stopped.
spool topics alter t --delete-config retention.ms -q >/dev/null
for hours in 1000 2000; do
	: >address
	start spool serve --listen 127.0.0.1:0 --print-address -c log.retention.hours=$hours >address
	eventually 30 grep -q BROKERS address
	kill "$pid"
	finish "$pid" 30
	named "log.retention.ms=$((hours * 3600000)),"
done
cp "$(dirname "$script")/startup_v1.defaults" "$D/spool.defaults"
backup
expect_ok
grep -qx 'default log.retention.ms -1' bak/spool.backup || fail 'the default is not recorded'
damage "$D/spool.cluster-id" cluster
backup
expect_status 6
cp bak/spool.cluster-id "$D"

# Root keeps the owners, also in a backup that exists already.
[ "$(id -u)" -eq 0 ] || exit 0
chown -R 1234:2345 "$D"
chown 3456 "$D/spool.topics"
for copy in bak new; do
	spool topics backup $copy -q
	expect_eq $copy/spool.topics "$(find $copy ! -uid 1234 -o ! -gid 2345)" 'other owners'
	expect_eq 3456 "$(stat -c %u $copy/spool.topics)"
done
