#!/bin/sh
# On three nodes of Apache Kafka, which take time to delete and create a topic, a rebuild gives exact
# results, keeps the topics' layout and holds a reader. A user who may not create a topic is refused.
. "$(dirname "$0")/common.sh"

need_broker
unset SPOOL_DIR
kafka_start_with_acls 3

# stages FACTOR
stages() {
	admin consume raw -g clean --jq ".n *= $1" --to clean
	admin consume clean -g sum --sum .n --to sums
}
has_sum() {
	stages "$1"
	[ "$(admin consume sums --last-per-key --jq .n_sum)" = "$2" ]
}
layout() {
	admin topics describe clean sums sum.state | sed -n 's/.*PARTITIONS/PARTITIONS/p'
}
has_mailed() {
	admin consume clean -g mail --jq .n >>mails
	[ "$(wc -l <mails)" -eq "$1" ]
}

admin topics create raw clean -p 6 --replication-factor 3 -c max.message.bytes=77777
seq -f '{"n":%g}' 100 | admin produce raw --partitioner rr
eventually 60 has_sum 1 5050
eventually 60 has_mailed 100
before=$(layout)

for operation in read delete; do
	admin serve acls create --allow-principal edge --topic '*' --group '*' --operation $operation >/dev/null
done
admin serve acls create --allow-principal edge --topic '*' --operation describeconfigs >/dev/null
is_refused_for_create() {
	spool reset-offsets -g clean --rebuild --command-config edge 2>&1 | grep -q 'could not be created again'
}
eventually 60 is_refused_for_create
run spool reset-offsets -g clean --rebuild --discard --execute --command-config edge
expect_status 4
expect_eq 100 "$(admin consume clean | wc -l)" 'the records after the refusal'

for factor in 2 3 4; do
	run admin reset-offsets -g clean --rebuild --keep "kept-$factor" --execute
	expect_status 0
	expect_eq "$((5050 * (factor - 1)))" "$(spool consume -d "kept-$factor" sums --last-per-key --jq .n_sum)" 'the kept sum'
	eventually 60 has_sum $factor $((5050 * factor))
	expect_eq 100 "$(admin consume clean | wc -l)" 'the number of results'
	expect_eq "$before" "$(layout)" 'the layout'
done

echo '{"n":1000}' | admin produce raw
eventually 60 has_sum 4 24200
run admin consume clean -g mail
expect_status 4
time=$(sed -n 's/.* --to \(2[^ ]*\) --execute.*/\1/p' err)
admin reset-offsets -g mail -t clean --to "$time" --execute >/dev/null
eventually 60 has_mailed 101
expect_eq 4000 "$(tail -n 1 mails)" 'the last mail'
