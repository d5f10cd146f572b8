#!/bin/sh
# consume -g --to needs only the rights that spool-pipelines(7) lists, and names what it is denied.
. "$(dirname "$0")/common.sh"

need_broker
unset SPOOL_DIR
kafka_start_with_acls 1

allow() {
	admin serve acls create --allow-principal edge --operation "$@" >/dev/null
}
# stage GROUP TARGET OPTION..
stage() {
	group=$1 target=$2
	shift 2
	run spool consume source -g "$group" --to "$target" --command-config edge "$@"
}
expect_denied() {
	expect_status 1
	expect_err_has "$@"
	cat err
}

admin topics create source readable write-only untouched -p 3
seq 300 >input
# A first stage creates the internal topics, so that the others do not report a wait for them.
admin produce source input --partitioner rr
admin consume source -g first --pipe cat --to first
allow read --group job- --resource-pattern-type prefixed
allow write --transactional-id spool- --resource-pattern-type prefixed
allow write --topic readable --topic write-only --topic untouched
allow read --topic readable --topic source
eventually 60 spool consume source -c 1 --command-config edge >out 2>err

for topic in readable write-only; do
	stage "job-$topic" $topic --batch 20 --exec cat -c 100
	expect_ok
	stage "job-$topic" $topic --stream --exec cat
	expect_ok
	admin consume $topic -f -c 300 --timeout 60s >out # without READ, a stage cannot await its markers
	admin consume $topic | sort -n | cmp - input || fail "$topic differs from the input"
done

stage foreign untouched --pipe cat
expect_denied group foreign

# The right is revoked after the member has joined, so its commit is the first request to be denied.
start spool consume source -g job-revoked --to untouched --command-config edge \
	-X heartbeat.interval.ms=100000 -X session.timeout.ms=300000 \
	--pipe 'touch joined; until [ -e revoked ] || [ ! -e joined ]; do sleep 0.05; done; cat' 2>said
eventually 60 test -e joined
admin serve acls create --deny-principal edge --operation read --group job-revoked >/dev/null
is_revoked() {
	admin serve acls list | grep -q job-revoked
}
eventually 60 is_revoked
touch revoked
finish "$pid" 120
mv said err
expect_denied group job-revoked
run admin consume untouched
expect_status 0
expect_out ''
