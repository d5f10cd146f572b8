#!/bin/bash
# One boot of a host that follows a log. Usage: power_cut.sh ROUND|last [CONSUMED-LINE]
# It checks what the last power cut left, and ends while the log is being written and stored.
# shellcheck source=common.sh
. "${0%/*}/common.sh" || exit
round=$1
mount "$DISK" /mnt
cd /mnt || exit
export SPOOL_DIR=/mnt/log

if [ "$round" = 1 ]; then
	seq -f 'old-%g' 1000 >app.log
	spool topics create app
	sync
else
	spool consume app >~/stored
	grep -qxF "${2:?}" ~/stored || fail "the consumed line $2 is lost"
	echo "started-$round" >>app.log
	spool produce app app.log --resume state
	spool consume app >~/stored
	cmp app.log ~/stored || fail "the log has $(wc -l <app.log) lines, and the topic $(wc -l <~/stored)"
fi
if [ "$round" = last ]; then
	spool topics verify app >/dev/null
	echo "each of $(wc -l <app.log) lines is stored once"
	exit
fi

# The application, which never syncs.
for ((burst = 0; ; burst++)); do
	printf '%s\n' "line-$round-$burst-"{1..20}
	sleep 0.02
done >>app.log &
spool produce app app.log -f --resume state &
follower=$!

# What a group has committed must survive.
consumer_has_new_lines() {
	kill -0 $follower || fail 'the producer has ended'
	spool consume app -g reader >~/consumed || fail 'the consumer has failed'
	grep -q "^line-$round-[0-9][0-9]" ~/consumed
}
eventually consumer_has_new_lines
echo "cutting the power after $(tail -n 1 ~/consumed)"
sleep "0.$((round - 1))"
kill -0 $follower
