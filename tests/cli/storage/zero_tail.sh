#!/bin/sh
# Recovery silently drops zeros beyond the recovery point, but reports anything else.
. "$(dirname "$0")/../common.sh"

log=t-0/00000000000000000000.log
spool produce t --value a
synced=$(stat -c %s "$D/$log")
truncate -s +300000 "$D/$log"
for dir in copied torn-state garbage; do
	cp -r "$D" "$dir"
done
echo torn >>torn-state/t-0/spool.state

for dir in "$D" copied torn-state; do
	run spool -d "$dir" consume t
	expect_ok
	run spool -d "$dir" produce t --value b
	expect_ok
	expect_eq '' "$(find "$dir" -name 'spool.cut-*')" 'cut files'
	expect_eq $((2 * synced)) "$(stat -c %s "$dir/$log")" 'segment size'
	expect_eq '1 1' "$(tail -n 1 "$dir/t-0/leader-epoch-checkpoint")" 'the last epoch'
done

printf x >>"garbage/$log"
run spool -d garbage produce t --value b
expect_err_has spool.cut-1

head -c $((2 * synced)) /dev/zero >"$D/$log"
run spool produce t --value c
expect_err_has 'were synced but are now lost'
