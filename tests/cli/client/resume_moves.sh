#!/bin/sh
# ctest: slow
# A resume file follows its topic's ID between a directory and a cluster, also after a kill.
. "$(dirname "$0")/../common.sh"
need_librdkafka
serve_cluster "$D"

# holds TOPIC N: it has each number up to N once.
holds() {
	seq "$2" >wanted
	spool consume -d "$D" "$1" | sort -n | cmp - wanted || fail "$1 differs from 1 to $2"
}
has_more() {
	[ "$(spool consume -d "$D" "$1" | wc -l)" -gt "$2" ]
}

n=0
for options in -q --exec=cat --pipe=cat --transaction; do
	topic=t$((n += 1))
	set -- spool produce "$topic" in --resume "$topic.state" --partitions 3 "$options"
	last=0
	: >in
	for where in "--dir=$D" "-b$b" "-b$b" "--dir=$D" "-b$b"; do
		seq $((last + 1)) $((last += 10)) >>in
		cp "$topic.state" older 2>/dev/null || :
		run "$@" "$where"
		expect_status 0
		holds "$topic" "$last"
	done
	# The directory's copy of the file does not know the cluster's commit.
	mv older "$topic.state"
	run "$@" -b "$b"
	expect_status 4
	expect_err_has 'older than the target'
done

# An older checkpoint is what a kill leaves: records beyond it are found, and not stored again.
for client in auto minimal; do
	seq 5 >in
	set -- spool produce "$client" in --resume "$client.state" --partitions 3
	"$@" -d "$D"
	cp "$client.state" older
	seq 6 200000 >>in
	"$@" -d "$D"
	mv older "$client.state"
	seq 200001 200010 >>in
	SPOOL_NATIVE_CLIENT=$client "$@" -b "$b" -c 100
	grep -q '^unsaved ' "$client.state" || fail 'the records beyond the checkpoint are forgotten'
	SPOOL_NATIVE_CLIENT=$client "$@" -b "$b"
	holds "$client" 200010
	! grep -q '^unsaved ' "$client.state" || fail 'the file still refers to the run in the directory'
done

seq 400000 >in
spool produce -d source numbers in --partitions 3
for options in -q '--exec=cat --stream' --pipe=cat; do
	for command in produce replay; do
		topic=t$((n += 1))
		spool topics create -d "$D" "$topic" --partitions 3
		if [ "$command" = produce ]; then
			set -- spool produce "$topic" in
			here=--dir there=--bootstrap-server
		else
			set -- spool replay -d source numbers --to-topic "$topic" --speed max
			here=--to-dir there=--to-bootstrap-server
		fi
		# shellcheck disable=SC2086  # several words
		set -- "$@" --resume "$topic.state" $options
		start "$@" -f "$here" "$D"
		eventually 30 has_more "$topic" 0
		kill -KILL "$pid"
		finish "$pid" 30
		"$@" "$there" "$b"
		holds "$topic" 400000
	done
done
