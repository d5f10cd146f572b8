#!/bin/sh
# Plans, offsets files and resume files as spreadsheets, editors and other tools save them.
. "$(dirname "$0")/../common.sh"

applies() {
	printf '%b\n' "$1" | iconv -f UTF-8 -t "${2:-UTF-8}" >plan
	expect_eq t,0,2 "$(spool reset-offsets -g g --from-file plan --export)" "$1"
}
refuses() {
	printf '%b' "$2" >plan
	run spool reset-offsets -g g --from-file plan --execute
	expect_status 5
	expect_err_has "'plan', $1"
}
seq 9 | spool produce t
run spool reset-offsets --all-groups -t t --to-earliest
expect_status 3
spool consume t -g g -c 2 >/dev/null

for text in ' t , 0, "2" \n  ' 't;0;2' 'g\tt\t0\t2' ',,,,\n,t,,0,2,\n,,,,' 't,0,2,' \
	't:1:\nt:0:2' 'sep=;\r\nt;0;2\r' 'topic,partition,offset\rt,0,2.0\rt,1,' \
	'Offset by topic, May;;\n\n;Topic;PARTITION;Offset;Note\n;t;0;2;"a, b\nc"' \
	'Offset per topic and partition\ntopic,partition,offset,note\nt,0,2' \
	'| topic | partition | offset |\n|---|---|---|\n| t | 0 | 2 |'; do
	applies "$text"
done
applies 'Topic\tPartition\tNew Offset\r\nt\t0\t2\r' UTF-16
applies '{"topic":"t","partition":0,"offset":2}' UTF-16BE
header='GROUP TOPIC PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG  CONSUMER-ID HOST CLIENT-ID'
applies "\n$header\nh     t     0          7 9 2 c-1 /127.0.0.1 my client
\nConsumer group 'g' has no active members.\n\n$header\ng t 0 2 9 7 - - -\ng t 1 - 0 - - - -"
for format in text tsv csv json jsonl; do
	applies "$(spool groups describe g --format $format)"
	applies "$(spool reset-offsets -q -g g -t t --to-offset 2 --format $format)"
done

refuses 'line 1: expected' 't,x,1\nt,0,2\n'
refuses "line 2: unexpected '234'" 't,1,5\nt,0,1,234\n'
refuses "line 2: unexpected 'h'" ',t,1,5\nh,t,0,1\n'
refuses 'line 2: "1.000" is not' 'topic;partition;offset\nt;0;1.000\n'
refuses 'line 2: expected 4 fields' 'topic,partition,offset,lag\nt,0,1'
refuses 'line 4: a quote' 'topic,partition,offset,note\nt,0,1,"a\nb"\n"t,1,1\n'
refuses 'line 1: the row exceeds' "$(seq -s , 1025)"

# --all-groups saves and restores every group, including a deleted one.
run spool reset-offsets --all-groups --all-topics --export
expect_out 'g,t,0,2\n'
spool consume t -g h -c 5 >/dev/null
spool reset-offsets --all-groups --all-topics --export >saved
spool reset-offsets --all-groups -t t --shift-by 1 -y >/dev/null
run spool reset-offsets --all-groups --all-topics --export
expect_out 'g,t,0,3\nh,t,0,6\n'
spool groups delete h
run spool reset-offsets --all-groups --from-file saved -y
expect_status 0
expect_err_has "spool: group 'h' does not exist " "; creating it"
run spool reset-offsets --all-groups --all-topics --export
expect_out 'g,t,0,2\nh,t,0,5\n'
run spool reset-offsets --all-groups -g g -t t --to-earliest
expect_status 2
spool reset-offsets -q -g 'my app 2' -t t --to-offset 4 >plan
run spool reset-offsets --all-groups --from-file plan --export
expect_out 'my app 2,t,0,4\n'

spool replay t --to-topic copy --resume resume
mv resume clean
for encoding in UTF-8 UTF-16LE; do
	printf '\357\273\277t 0 8\r\nt 0 8\r' | iconv -f UTF-8 -t $encoding >offsets
	run spool consume t --offsets-file offsets
	expect_out '9\n'
	{ printf '\357\273\277' && sed 's/$/\r/' clean; } | iconv -f UTF-8 -t $encoding >resume
	run spool replay t --to-topic copy --resume resume
	expect_status 0
	expect_eq 9 "$(records copy)"
done
printf 't 0 2\n\nt 0 8\n' >offsets
run spool consume t --offsets-file offsets
expect_status 5
expect_out ''
expect_err_has "'offsets', line 3: offset 8 for t-0 conflicts with offset 2 at line 1"
