#!/bin/sh
# Batches end at the same records whether lines arrive in blocks or, with --dead-letter, singly.
. "$(dirname "$0")/../common.sh"

seq 2500 | spool produce t
spool produce t -k key --value 2501
seq 2502 4100 | spool produce t
# shellcheck disable=SC2016  # for the command
command='echo $SPOOL_OFFSET $SPOOL_LAST_OFFSET $(sed -n "1p;\$p")'
for jobs in 1 3; do
	run spool consume t -j $jobs --batch 1500 --exec "$command"
	expect_out '0 1499 1 1500\n1500 2999 1501 3000\n3000 4099 3001 4100\n'
done

# A batch ends with the line that brings it to 4 MiB.
seq -f '%0999g' 9000 >long
spool produce long long
spool consume long -g blocks --to blocks --batch 10000 --pipe 'wc -l'
spool consume long -g singly --to singly --batch 10000 --pipe 'wc -l' --dead-letter dead
spool produce loaded long --batch 10000 --pipe 'wc -l'
for topic in blocks singly loaded; do
	run spool consume $topic
	expect_out '4195\n4195\n610\n'
done

# Two batches fail, the later one first. The error names the line where the results end.
seq 8 >eight
# shellcheck disable=SC2016  # the command's shell expands it
run spool produce failed eight --resume state --batch 4 -j2 --joblog ended --exec \
	'read -r x; while [ "$x" = 1 ] && [ ! -s ended ]; do sleep 0.05; done; exit 3'
expect_status 1
expect_err_has "nothing is stored from 'eight' line 1 on"
