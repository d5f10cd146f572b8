#!/bin/sh
# What people type who know kcat and the kafka-*.sh scripts, or mistype: an error that says how it is
# written here, and never a result that only looks right.
. "$(dirname "$0")/../common.sh"

# says STATUS 'TEXT' WORD..: `spool WORD..` ends so, with TEXT in its message, and prints nothing.
says() {
	want=$1
	text=$2
	shift 2
	run spool "$@" </dev/null
	[ "$status" -eq "$want" ] || fail "status $status instead of $want: $*"
	expect_out ''
	tr '\n' ' ' <err | grep -qF -e "$text" || fail "'$*' lacks: $text"
}
spool produce logins --value x

# Modes and names of others.
says 2 "use 'spool topics list'" --list
says 2 "use 'spool topics create TOPIC'" --create --topic x
says 2 "use 'spool topics create TOPIC'" topics --create --topic x
says 2 "use 'spool groups describe GROUP'" groups --describe --group g
says 2 "use 'spool consume TOPIC'" -C -t logins
says 2 "use 'spool consume TOPIC'" -C logins
says 2 "use 'spool produce TOPIC'" -P -t logins
says 2 "use 'spool topics create'" create x
says 2 "use 'spool reset-offsets -g GROUP'" groups reset-offsets g
says 2 "use 'spool reset-offsets -g GROUP'" groups reset-offsets g --to-earliest --execute
says 2 "use 'spool reset-offsets -g GROUP'" reset g
says 2 'use -b HOST:PORT' produce logins --broker-list localhost:9092
says 2 'use -c K=V' topics alter logins --add-config retention.ms=1
says 2 'use --at TIME, or start, or end' topics offsets logins --time -1
says 2 'use --include REGEX' consume --regex 'log.*'
says 2 'use -K S' consume logins --formatter-property print.key=true
says 2 "'print.key=true' is not a librdkafka property hint: use -K S" consume logins --property print.key=true
says 2 'use -K S' produce logins -b localhost:1 --property parse.key=true
# kcat's and rpk's formats.
says 2 "'%o %s\n' is not a topic name hint: for a format, use -F FMT" consume logins -f '%o %s\n'
says 2 'use -F FMT, or -J for JSON' produce logins -f '%k %v\n'
says 3 "-f means --follow, so 'json' was read as a topic hint: use -J for JSON" consume logins -f json
says 3 "-f means --follow, so 'json' was read as a topic hint: use -J for JSON" consume -t logins -f json
# Schemas in kcat, rpk and Confluent's console tools.
says 2 'use --value-schema registry for Avro' consume logins -s avro
says 2 '--schema-registry URL' consume logins -r URL
says 2 'use --value-schema registry' consume logins --use-schema-registry=value
says 2 'use --value-schema registry' produce logins --schema-id topic
says 2 'use --value-schema FILE.proto:Message' produce logins --schema-type Order
says 2 'use --value-schema FILE' produce logins --property value.schema.file=a.avsc
says 2 'require --value-schema' consume logins --property schema.registry.url=URL
# Guessed commands.
says 2 "unknown command 'tail' hint: use 'spool consume TOPIC -n 10 -f'" tail -f logins
says 2 "use 'spool topics describe --cluster'" brokers
says 2 'use --profile NAME' profile use prod
says 2 'use --profile NAME' context
says 2 'bash, zsh and fish' completion bash
says 2 "unknown option '--before' hint: see 'spool topics trim -h'" topics trim logins --before 1
says 2 "see 'spool groups describe -h'" groups -q describe g --max-lag x
says 2 "see 'spool serve users create -h'" serve users create ana --nothing
says 2 "use 'spool consume' without it" consume -C logins
says 2 'for the records around it' consume logins --grep x -C 2
says 2 'for the records around it' consume logins --grep x -C2
printf '[prod]\nbootstrap.servers=a:1\n[dev]\n' >profiles
expect_eq prod "$(SPOOL_CONFIG=profiles spool __complete prefix topics --profile p)" 'a profile'
says 2 "unknown command 'ls' hint: use 'spool topics list'" ls
says 2 "use 'spool consume TOPIC'" cat logins
says 2 "use 'spool produce TOPIC'" help publish
says 2 "use 'spool topics delete TOPIC'" topics rm logins
says 2 "use 'spool groups describe'" groups lag
says 2 "unknown action 'rm' hint: see" groups rm g
# The mistake is the action, not the options that come with it.
says 2 "unknown action 'seek' hint: use 'spool reset-offsets" group seek g --to start
says 2 "unknown action 'alter-config' hint: use 'spool topics alter" topic -q alter-config t --set a=b
says 2 "use 'spool topics trim" topic trim-prefix t --offset 1 --no-confirm
says 2 "use 'spool topics backup DIR'" backup nightly
# Options are named as they were typed.
says 2 '-n (--tail) and -o (--offset) cannot' consume logins -n 1 -o 1
says 2 "see 'spool consume -h'" consume logins --nothing
# Options of kcat, rpk, journalctl and tail.
says 2 'for a format, use -F FMT' consume -t logins -e -f '%k'
says 2 'use --key GLOB' consume logins -k a
says 2 'use --header NAME=GLOB' consume logins -H h=v
says 2 'use --include REGEX' consume 'log.*'
says 2 'use --last-per-key' consume logins --latest
says 2 '-o end -f' consume logins --latest
says 2 'use --null-marker NULL' consume logins -Z
says 2 "use -F '%o %s" consume logins -O
says 2 'which chooses the partitions' produce logins -p -1
says 2 'to see all partitions' topic describe logins -p
says 2 'use --state' group describe g -s
says 2 'starts no pager' consume logins --no-pager
says 2 'use -J for JSON' consume logins -n 3 -o json
says 2 'retention.bytes=SIZE' topics trim logins --vacuum-size=1K
says 2 'describe TOPIC -J' topics describe logins --all
says 2 'command-config FILE' consume logins --username ana
says 2 'use -n N' consume logins -3
says 2 'use -n N' consume logins --lines=2
# Typing errors.
says 2 "unknown command 'cosnume' hint: did you mean 'consume'?" cosnume logins
says 2 "unknown option '--ofset' hint: did you mean '--offset'?" consume logins --ofset 1
lines err 2 || fail 'a specific hint is followed by another'
says 2 "did you mean '--offset'?" consume logins --ffset 1
says 2 "did you mean '--from-beginning'?" consume logins --from-begining
says 2 "did you mean '--max-messages'?" consume logins --max-mesage 1
# An option that only rhymes, or shares the dashes and little else, is no suggestion.
for option in --session --swim --sort --mount; do
	says 2 "unknown option '$option' hint: see 'spool consume -h'" consume logins "$option"
done
says 2 "unknown action 'lsit' hint: did you mean 'list'?" topics lsit
says 2 "unknown action 'descrbe' hint: did you mean 'describe'?" groups descrbe
says 2 "unknown action 'delte' hint: did you mean 'delete'?" topics delte
# What takes something away is for one slip only.
says 2 "unknown action 'set-offsets' hint: see" groups set-offsets
says 2 "unknown action 'undelete' hint: the action is" topics undelete
says 3 "topic 'lgoins' does not exist in the directory '$SPOOL_DIR' (did you mean 'logins'?)" consume lgoins
says 2 "for a pattern, use --regex 'log.*'" topics delete -y 'log*'
run spool topics ls
expect_ok
expect_out 'logins\n'

# What would be taken literally.
says 2 'POSIX regular expressions do not support \d; write [0-9]' consume logins --grep '\d+'
says 2 'POSIX regular expressions do not support \d' topics list --regex 'logins\d'
says 2 '--format json is not a format string hint: use -J for JSON' consume logins --format json
says 2 '--format json is not a format string hint: use -J for JSON' produce logins --format json
says 0 'offset 1797429600 is beyond the log end offset 1 (for a time write @1797429600)' \
	consume logins --from 1797429600
says 2 "'yesterday 14:00'" consume logins --from lunch

# Files where topics stand.
mkdir logs
printf 'a\nb\n' >logs/access.log
cp logs/access.log access.log
says 2 "name the topic first: spool produce TOPIC logs/access.log" \
	produce logs/access.log
says 0 'to append the file of that name: spool produce TOPIC access.log' produce access.log
run spool produce access.log <logs/access.log
expect_ok
run spool produce web access.log missing.log
expect_status 1
expect_err "spool: cannot open 'missing.log': No such file or directory\n"
says 3 "'web'" consume web

# A format without an end takes all lines for one record.
printf '1 a\n2 b\n3 c\n' >three
run spool produce dated -F '%d %v' three
expect_status 0
expect_err_has '3 lines became one record' "hint: for one record per line, use -F '%d %v\\n'"
expect_eq 1 "$(records dated)" records
run spool produce dated -F '%d %v\n' three
expect_ok
expect_eq 4 "$(records dated)" records

# Configs take the values that options take; Kafka's plain numbers are what is kept.
run spool topics create kept -c retention.ms=7d -c segment.bytes=64M -c retention.bytes=-1
expect_ok
run spool topics alter kept -c retention.bytes=10G
expect_plan
run spool topics describe kept --format jsonl
expect_ok
grep -qF 'retention.bytes=10737418240,retention.ms=604800000,segment.bytes=67108864' out ||
	fail 'other values'
says 2 "topic config 'retention.ms'" topics alter kept -c retention.ms=long
says 2 "topic config 'cleanup.policy'" topics alter kept -c cleanup.policy=7d
says 2 "topic config 'retention.ms': '7x' is not a duration hint: use 500ms, 30s, 5m, 6h, 7d" \
	topics create other -c retention.ms=7x
says 2 "topic config 'segment.bytes': '1X' is not a size hint: use a whole number such as 4096, 64k" \
	produce other --config-topic segment.bytes=1X

# Help: of the program, of a command, and of an action with its own options only.
spool --help >program
spool consume --help >reading
spool help >out && cmp program out
spool help consume >out && cmp reading out
sed -n '/^verbs of -F:$/,/^$/p' reading | cut -c1-30 | grep -o '%[^ ]*' >verbs
[ "$(wc -l <verbs)" -ge 20 ] || fail 'the help lacks verbs of -F'
echo x | spool produce formatted
spool consume formatted -F "$(cat verbs)" >out
run spool topics trim --help
expect_plan
grep -q '^usage: spool topics trim T \[OPTIONS\]$' out || fail 'no usage of trim'
grep -q '^  -o, --offset ' out || fail 'trim lacks --offset'
! grep -q -e '--replication-factor' out || fail 'trim has options of create'
cp out trim
spool help topics trim >out && cmp trim out
# Each says what it does.
for command in topics groups; do
	for action in $(spool help "$command" | sed -n 's/^  \([a-z][a-z-]*\) .*/\1/p'); do
		spool help "$command" "$action" | sed -n 3p | grep -q '^[a-z].*[a-z]\.$' ||
			fail "$command $action says nothing"
	done
done
says 2 "did you mean 'consume'?" help consum
