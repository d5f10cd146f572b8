#!/bin/sh
# ctest: long sample
# The same commands on a cluster (-b): what they print, and their statuses, are those of a directory.
# The cluster is a served directory, so that both can be compared.
. "$(dirname "$0")/../common.sh"
need_librdkafka
reserve_port
serve_cluster "$D"
on() {
	command=$1
	shift
	spool "$command" -b "$b" "$@"
}
# both CMD ARG..: the same on the cluster and in the directory, with nothing on stderr.
both() {
	run on "$@"
	expect_ok
	mv out cluster.out
	command=$1
	shift
	run spool "$command" -d "$D" "$@"
	expect_ok
	cmp cluster.out out || fail "$command $* prints something else on a cluster"
}

# Scenario 1: bytes pass as they are, and a record is as large as its topic allows.
noise 3000000 >b
run on produce big -w b --config-topic max.message.bytes=6000000
expect_ok
on consume big -D '' | cmp - b

# 2: many lines, in order, over several partitions.
seq 1 100000 >lines
on produce many --partitions 3 <lines
on consume many | sort -n | cmp - lines
on consume many -F '%p %s\n' | sort -s -n -k 1,1 >by.partition
sort -n -k 1,1 -k 2,2 by.partition | cmp - by.partition

# Long lines among them, and a file that ends without a delimiter, go another way, and not later.
for _ in 1 2 3 4 5 6; do
	seq 1 40000
	head -c 200000 /dev/zero | tr '\0' x
	echo
done >mixed
printf unended >unended
on produce mixed mixed unended lines
{ cat mixed unended && echo && cat lines; } >want
run on consume mixed
expect_ok
cmp out want || fail 'other lines, or another order'

# 3, 4: empty lines, keys, tombstones; all that JSON shows.
printf 'a\n\nb' | on produce t
both consume t -F '%S|%s\n'
expect_out '1|a\n0|\n1|b\n'
printf 'k1:v\nk2:\n' | on produce keys -K: -Z
both consume keys -J
both consume keys -F '%k %S %T %o %p\n'
on consume t -J | on produce copied -J
expect_eq "$(on consume t -F '%T %s\n')" "$(on consume copied -F '%T %s\n')" 'a copy'

# 5: a record that does not fit.
printf 'k:v\nnokey\n' >in
run on produce strict -K: <in
expect_status 5
expect_err_has 'line 2' 'no key delimiter' 'nothing is stored'
run sh -c 'cat in | spool produce -b "$1" strict -K:' - "$b"
expect_status 5
expect_eq 1 "$(on consume strict | wc -l)"
head -c 1200000 /dev/zero | tr '\0' x >long
run on produce strict -z none <long
expect_status 5
expect_err_has 'line 1' max.message.bytes

# Reports follow the acknowledgements, in the order of the input.
seq 3 | run on produce reported --report='%p %o %s'
expect_out '0 0 1\n0 1 2\n0 2 3\n'

# 6: a reader that leaves.
(
	set +e
	on consume many
	echo $? >code
) 2>err | head -n 1 >first
lines first 1
expect_eq 141 "$(cat code)" 'status'
expect_err ''

# 9: the newest, and from the Nth on; offsets and times.
for spec in '-n 1' '-n 1000' '-n +2' '-o 1' '-o 1:2' '-o -1' '-o :1' '--from now' '-c 2' '-o end'; do
	# shellcheck disable=SC2086
	both consume t $spec
done

run on consume t -n 1 --exec cat
expect_ok
expect_out 'b\n'
start spool consume -b "$b" narrow -f --retry -p 2 2>err
eventually 30 idle "$pid"
on produce narrow --value x
finish "$pid" 30
expect_status 3
expect_err_has "topic 'narrow' has no partition 2; it has 1"

# 7: a group goes on where it stopped, and shares its partitions.
seq 0 9 | on produce ten
for i in $(seq 0 9); do
	expect_eq "$i" "$(on consume ten -g g -c 1)" "record $i"
done
run on consume ten -g g --fail-empty
expect_status 1
# shellcheck disable=SC2016  # for the command's shell
run on consume ten -g commands --exec 'read -r x; [ "$x" != 5 ] && echo "$x"'
expect_status 1
expect_out '0\n1\n2\n3\n4\n'
expect_err_has 'is not committed from offset 5'
on consume many -g shared >one &
on consume many -g shared >two
wait $!
sort -n one two | cmp - lines

# 8: a typed line is there at once, and a follower shows it.
mkfifo typed
start spool consume -b "$b" -f t -o end --timeout 60s >followed
follower=$pid
exec 8<>typed
start spool produce -b "$b" t <typed 8>&-
eventually 20 test -n "$(on topics offsets t)"
# The follower may be there only after the first.
shows_typed() {
	echo now >&8
	sleep 0.2
	grep -q now followed
}
eventually 30 shows_typed
exec 8>&-
kill "$follower"
finish "$follower" 20
expect_eq 143 "$status" 'a follower that is ended'

# 10, 11: offsets of groups.
run on groups list
expect_status 0
printf 'commands\ng\nshared\n' | cmp - out
both groups export g
both groups export g -t ten:0
for call in 'export g' 'copy g h' 'delete-offsets g'; do
	# shellcheck disable=SC2086
	run on groups $call -t ten -t tenn
	expect_status 3
	expect_err "spool: group 'g' has no offset for topic 'tenn'\n"
done
run on reset-offsets -g g -t ten --to-offset 4 --format csv
expect_ok
expect_out 'group,topic,partition,old,new,end,note\ng,ten,0,10,4,10,\n'
expect_eq ten,0,10 "$(on groups export g)" 'the plan changed something'
on reset-offsets -g g -t ten --to-current --export >kept
on reset-offsets -g g -t ten --to-offset 4 --execute >out
expect_eq 4 "$(on consume ten -g g -c 1)"
on reset-offsets -g g --from-file kept --execute >out
expect_eq ten,0,10 "$(on groups export g)"
run on reset-offsets -g g -t ten --shift-by -1 --execute --force
expect_status 0
expect_eq ten,0,9 "$(on groups export g)"
on groups delete g
run on groups describe g
expect_status 3

# Topics.
run on topics create made -p 2 -c retention.ms=1000
expect_ok
run on topics create made
expect_status 4
on topics create made --if-not-exists
both topics list
both topics offsets many
on topics alter made -p 3 -c segment.ms=5000 --delete-config retention.ms
run on topics describe made
expect_status 0
grep -q 'TOPIC: made  PARTITIONS: 3  REPLICATION-FACTOR: 1  CONFIGS: segment.ms=5000$' out ||
	fail 'the description'
on topics trim ten -o 5 -y
expect_eq 5 "$(on consume ten -c 1)"
run on topics delete made </dev/null
expect_status 2
on topics delete made -y
run on topics describe made
expect_status 3

# What is not for a cluster, and who is meant.
for call in 'produce t --fsync never' 'consume t --skip-damaged' 'topics verify' 'replay t --skip-damaged'; do
	# shellcheck disable=SC2086
	run on $call </dev/null
	expect_status 2
done
run spool consume t -b "$b" -d "$D"
expect_status 2
# A port that is only right modulo 65536.
far="127.0.0.1:$((${b##*:} + 65536))"
for call in "consume t -b $far" "produce t -b $b,$far" "replay t -d $D --to-bootstrap-server $far --to-topic far"; do
	# shellcheck disable=SC2086
	run spool $call </dev/null
	expect_status 2
	expect_err_has "'$far' has a port above 65535"
done
run env SPOOL_BOOTSTRAP_SERVER="$far" spool topics list
expect_status 2
run spool consume t -d "$D" -X a=b
expect_status 2
run env SPOOL_DIR="$D" SPOOL_BOOTSTRAP_SERVER="$b" spool consume t
expect_status 2
run env SPOOL_BOOTSTRAP_SERVER="$b" spool consume t -n 0
expect_ok
# It counts less than what the line names, and more than the file that is read anyway.
mkdir -p home/.config/spool
printf 'bootstrap.servers = %s\n' "$b" >named.conf
printf 'bootstrap.servers = 127.0.0.1:1\n' >home/.config/spool/config
run env SPOOL_BOOTSTRAP_SERVER=127.0.0.1:1 spool consume t -c 1 --command-config named.conf
expect_ok
expect_out 'a\n'
run env SPOOL_BOOTSTRAP_SERVER=127.0.0.1:1 spool consume t -c 1 -X "bootstrap.servers=$b"
expect_ok
expect_out 'a\n'
run env SPOOL_BOOTSTRAP_SERVER="$b" spool consume t -c 1
expect_ok
expect_out 'a\n'
printf 'client.id = me\n[here]\nbootstrap.servers = %s\n[there]\nbootstrap.servers = 127.0.0.1:1\n' "$b" \
	>home/.config/spool/config
run spool --profile here consume t -c 1
expect_ok
expect_out 'a\n'
run spool --profile there consume t
expect_status 7
expect_err_has 'connection refused'
run spool --profile nowhere consume t
expect_status 2
expect_err_has here there
run on consume t -X no.such.property=1
expect_status 2
expect_err_has no.such.property
run on consume t -X lingr.ms=1
expect_status 2
expect_err_has "did you mean 'linger.ms'?"
for name in ssl.truststore.location ssl.truststore.password max.poll.records; do
	run on consume t -X "${name%?}=1"
	expect_status 2
	expect_err_has "did you mean '$name'?"
done
for value in soon -5; do
	run on produce t -X linger.ms=$value </dev/null
	expect_status 2
	expect_err_has 'property linger.ms'
	! grep queue.buffering err || fail 'an alias is named'
done
run spool -X list
expect_status 0
grep -q bootstrap.servers out || fail 'no properties'
run on consume nosuch
expect_status 3

# A server that is killed in the middle, and comes back: nothing is lost, nothing twice, in order.
on topics create middle
exec 8<>typed
start spool produce -b "$b" middle <typed 8>&-
producer=$pid
seq 1 20000 >&8
kill -9 "$server"
finish "$server" 20
# The producer may stop reading until the server is back.
start seq 20001 40000 >&8
writer=$pid
start spool serve -d "$D" --listen "$b" 8>&-
server=$pid
finish "$writer" 60
seq 40001 60000 >&8
exec 8>&-
finish "$producer" 60
expect_eq 0 "$status" 'the producer'
seq 1 60000 >want
on consume middle | cmp - want
kill "$server"
finish "$server" 20
