#!/bin/sh
# reset-offsets --from-file applies the intended offsets or none, on a directory and on a cluster.
. "$(dirname "$0")/../common.sh"

# applies OFFSET TEXT
applies() {
	printf '%b\n' "$2" >plan
	run spool reset-offsets "$target" -g g --from-file plan --export
	expect_status 0
	expect_out "t,0,$1\n"
}
# refuses MESSAGE TEXT
refuses() {
	printf '%b\n' "$2" >plan
	run spool reset-offsets "$target" -g g --from-file plan --execute
	expect_status 5
	expect_err_has "$1"
}
check_plans() {
	bom='\0357\0273\0277'
	at='"topic":"t","partition":0'
	for name in "${bom}group" group_id 'Consumer Group' ' group.id'; do
		applies 2 "$name,topic,partition,offset\r\ng,t,0,2\r\nother,t,0,8\r"
	done
	applies 2 "${bom}g,t,0,2\nother,t,0,8"
	applies 2 "$bom{\"groupId\":\"g\",$at,\"offset\":2}{\"groupId\":\"h\",$at,\"offset\":8}"
	applies 2 "{\"group\":\"g\",$at,\"offset\":2}
		{\"group\":\"other\",\"partitions\":[{$at,\"offset\":8}]}"
	applies 3 'topic,partition,NEW-OFFSET,CURRENT-OFFSET,LOG-END-OFFSET\nt,0,3,8,9'
	applies 3 'topic,partition,offset,New Offset\nt,0,8,3\nt,1,8,'
	applies 3 "{$at,\"new_offset\":3,\"current_offset\":null}"
	applies 4 't,0,4\nt,0,4'
	applies 9 "$(cat current)"

	refuses 'line 2: offset 8 for t-0 conflicts with offset 2 at line 1' 't,0,2\nt,0,8'
	refuses conflicts 'g,t,0,2\nt 0 8'
	refuses 'element 2: offset 8' "[{$at,\"offset\":2},{$at,\"offset\":8}]"
	refuses 'ambiguous fields' 'topic,partition,offset,current_offset\nt,0,2,8'
	refuses 'ambiguous fields' "{$at,\"offset\":2,\"offset\":8}"
	refuses '"kafka_group"' 'kafka_group,topic,partition,offset\nother,t,0,8'
	refuses '"wanted_offset"' 'topic,partition,offset,wanted_offset\nt,0,8,2'
	refuses 'line 2: the group is empty' 'other,t,1,2\n,t,0,8'
	refuses 'two IDs' "$(cat deleted current)"

	run spool reset-offsets "$target" -g g --from-file deleted --execute
	expect_status 1
	expect_err_has 'deleted or different topic'
	expect_eq t,0,1 "$(spool groups export "$target" g)" 'offsets after refused plans'
}

seq 5 | spool produce t
spool consume t --offsets-file deleted >/dev/null
spool topics delete t -y
seq 9 | spool produce t
spool consume t --offsets-file current >/dev/null
spool consume t -g g -c 1 >/dev/null
target=--dir=$D
check_plans

need_librdkafka
serve_cluster "$D"
target=--bootstrap-server=$b
check_plans
