#!/bin/sh
# ctest: slow
# Each kind of follower notices a restore, whatever has become of the last offset that it read.
. "$(dirname "$0")/../common.sh"
need_librdkafka
reserve_port

topics='intact record marker compacted'
ways='auto minimal off replay verbatim'
stop_broker() {
	kill "$server"
	finish "$server" 30
}
put() {
	into=$1
	value=$2
	shift 2
	spool produce "$into" -d "$D" --key k --value "$value" -q "$@"
}
# has TOPIC WAY VALUE..
has() {
	name=$1.$2
	[ ! -d "$name.copy" ] || spool consume "$1" -d "$name.copy" >"$name.out" 2>err || return 1
	shift 2
	[ "$(xargs <"$name.out")" = "$*" ]
}

for topic in $topics; do put "$topic" 0; done
spool topics backup backup
for topic in $topics; do put "$topic" 1 && put "$topic" 2; done
serve_cluster "$D"
for topic in $topics; do
	for way in $ways; do
		name=$topic.$way
		case $way in
		replay) set -- "$SPOOL" replay --resume "$name.state" --to-dir "$name.copy" ;;
		verbatim) set -- "$SPOOL" replay --verbatim --to-dir "$name.copy" ;;
		*) set -- env SPOOL_NATIVE_CLIENT="$way" "$SPOOL" consume ;;
		esac
		start "$@" "$topic" -b "$b" -f >"$name.out" 2>"$name.err"
		echo "$pid" >"$name.pid"
		eventually 60 has "$topic" "$way" 0 1 2
		[ "$way" != replay ] || eventually 60 grep -q '^count 3$' "$name.state"
	done
done

stop_broker
spool topics delete record marker compacted -d "$D" -y
spool topics restore backup -d "$D" >/dev/null 2>&1
put marker other --transaction
spool topics alter compacted -d "$D" -c cleanup.policy=compact -y -q
for topic in record compacted; do put "$topic" a && put "$topic" b; done
for topic in $topics; do put "$topic" 3; done
spool topics compact compacted -d "$D" -q
start spool serve -d "$D" --listen "$b"
server=$pid

for way in $ways; do
	eventually 60 has intact "$way" 0 1 2 3
	! grep 'restored' "intact.$way.err" || fail 'a restart is no loss'
	for topic in record marker; do
		finish "$(cat "$topic.$way.pid")" 60
		grep -qE 'has lost records|differs from the source' "$topic.$way.err" ||
			fail "$topic.$way: $(cat "$topic.$way.err")"
		has "$topic" "$way" 0 1 2 || fail "$topic.$way has gone on"
	done
done
# A replay that starts over during the outage takes the gap for compaction.
for way in auto minimal off; do
	eventually 60 grep -q 'was restored' "compacted.$way.err"
done
stop_broker
