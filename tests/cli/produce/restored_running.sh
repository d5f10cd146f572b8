#!/bin/sh
# ctest: slow
# A restore under a running load, and resume files that are older than a run on the other backend.
. "$(dirname "$0")/../common.sh"
need_librdkafka
reserve_port

fresh() {
	rm -rf "$D" backup state* ./*.log address
	spool topics create -d "$D" t
}
numbers() {
	spool consume -q -d "$D" t | grep -v other | xargs
}
has() {
	[ "$(numbers)" = "$(seq "$1" | xargs)" ]
}
saved() {
	has "$1" && grep -q "^count $1\$" state
}
deliver() {
	seq "$1" "$2" >next
	mv next "$1.log"
}
# In one step, as the load sees it.
restore() {
	eventually 30 idle "$load"
	freeze "$load"
	rm -r "$D/t-0"
	cp -a backup/t-0 "$D"
	kill -CONT "$load"
}
stop_broker() {
	kill "$server"
	finish "$server" 30
}
# follow OPTION..: a load that has stored 1 to 6, of which the backup has 3.
follow() {
	deliver 1 3
	start spool produce t '*.log' --resume state -f "$@" 2>said
	load=$pid
	eventually 30 saved 3
	spool topics backup -q -d "$D" backup
	deliver 4 6
	eventually 30 saved 6
}
# stops LAST OPTION..
stops() {
	last=$1
	shift
	finish "$load" 60
	mv said err
	expect_status 4
	expect_err_has 'the target has lost records' --resend-doubtful
	has 3 || fail "stored after the restore: $(numbers)"
	spool produce t '*.log' --resume state --resend-doubtful "$@" 2>err
	expect_eq "$(seq "$last")" "$(numbers | xargs -n 1 | sort -nu)"
}

for option in --partitions=1 --transaction --exec=cat; do
	fresh
	follow "$option"
	# A writer that takes exactly the lost offsets leaves the log end as it was.
	seq -f other%g 3 | spool produce -d backup t
	restore
	deliver 7 8
	stops 8 "$option"
done

# An idle load.
fresh
follow
restore
stops 6

# Without a resume file.
fresh
deliver 1 3
start spool produce t '*.log' -f 2>said
load=$pid
eventually 30 has 3
spool topics backup backup
deliver 4 6
eventually 30 has 6
restore
deliver 7 8
eventually 30 grep -q 't-0 was restored or truncated: .* 3 to 5' said
kill "$pid"
finish "$pid" 30

# Through a broker. Without other records, an abort marker gets the offset of the last lost one.
for others in 0 4; do
	fresh
	serve_cluster "$D"
	follow -b "$b"
	stop_broker
	restore
	seq -f other%g "$others" | spool produce -d "$D" t
	start spool serve -d "$D" --listen "$b"
	server=$pid
	deliver 7 8
	stops 8 -b "$b"
	stop_broker
done

# librdkafka reconnects by itself, and a broker accepts any sequence number of a producer that the
# backup does not know. The other writer leaves a record or a marker at the last lost offset.
for way in minimal:5 off:5 off:2; do
	fresh
	echo other | spool produce -d "$D" t
	spool topics backup -q -d "$D" backup
	serve_cluster "$D"
	deliver 1 3
	start env SPOOL_NATIVE_CLIENT="${way%:*}" "$SPOOL" produce t '*.log' --resume state -f -b "$b" 2>said
	load=$pid
	eventually 30 saved 3
	stop_broker
	restore
	seq -f other%g "${way#*:}" | spool produce -d "$D" t --transaction
	start spool serve -d "$D" --listen "$b"
	server=$pid
	deliver 4 6
	finish "$load" 60
	mv said err
	expect_status 4
	expect_err_has 'the target has lost records'
	stop_broker
done

# older FIRST SECOND THIRD STATUS: the third run has the resume file that the first one left.
older() {
	spool topics delete -d "$D" t -y -q
	rm -f state*
	seq 3 >a.log
	spool produce t a.log --resume state "$1"
	cp state first
	seq 4 6 >>a.log
	spool produce t a.log --resume state "$2"
	cp first state
	run spool produce t a.log --resume state "$3"
	expect_status "$4"
	[ "$4" = 0 ] || expect_err_has 'older than the target'
	eventually 30 has 6
	echo 7 >>a.log
	spool produce t a.log --resume state "$3" --resend-doubtful 2>err
	run spool produce t a.log --resume state "$3"
	expect_ok
	expect_eq 7 "$(spool consume -d "$D" t -n 1)"
}
fresh
serve_cluster "$D"
older "-b$b" "-b$b" "-d$D" 4
older "-b$b" "-d$D" "-b$b" 4
older "-b$b" "-d$D" "-d$D" 0
older "-d$D" "-b$b" "-d$D" 4
older "-d$D" "-b$b" "-b$b" 4
older "-d$D" "-d$D" "-b$b" 0

# outdated FIRST SERVED OPTION: the second run is in the directory, after many records of others.
outdated() {
	spool topics delete -d "$D" t -y -q
	spool topics create -d "$D" t -c retention.ms=-1
	rm -f state*
	seq 3 >a.log
	spool produce t a.log --resume state "$1" "$3"
	cp state first
	seq -f other%g 100000 | spool produce -d "$D" t
	seq 4 6 >>a.log
	"$2" || stop_broker
	run spool produce t a.log --resume state -d "$D" "$3"
	expect_ok
	"$2" || { rm -f address && serve_cluster "$D"; }
	cp first state
	run spool produce t a.log --resume state -b "$b" "$3"
}
for served in true false; do
	outdated "-b$b" "$served" --lines
	expect_status 4
	expect_err_has 'older than the target'
	outdated "-b$b" "$served" --transaction
	expect_err_has 'stored a second time'
done
outdated "-d$D" true --transaction
expect_err_has 'stored a second time'
stop_broker
