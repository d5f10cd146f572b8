#!/bin/sh
# A job warns once if another tool has put back a partition's folder, and its last record is gone.
. "$(dirname "$0")/../common.sh"
need_librdkafka
reserve_port

begin() {
	where=-d$D
	"$served" || return 0
	serve_cluster "$D"
	where=-b$b
}
end() {
	"$served" || return 0
	result=${status:-0}
	kill "$server"
	finish "$server" 30
	rm -f address
	status=$result
}
load() {
	begin
	run spool produce t in -K: --resume state -q "$where" "$@"
	end
}
fresh() {
	rm -rf "$D" old state* in
	spool topics create -d "$D" t -c cleanup.policy=compact,delete -c retention.ms=-1
	echo 1:1 >in
}
compact() {
	for _ in 1 2; do seq -f 1:%g 9 | spool produce -d "$D" t -K: -q; done
	spool topics compact -d "$D" t -q
}
move_back() {
	rm -r "$D/t-0"
	mv old/t-0 "$D"
}
copy_over() {
	cp -a old/t-0 "$D"
}
# As rsync does.
replace_changed() {
	for file in old/t-0/*; do
		cmp -s "$file" "$D/${file#old/}" || mv "$file" "$D/t-0"
	done
}
copy_segments() {
	cp old/t-0/0* "$D/t-0"
}
then_chmod() {
	move_back
	chmod -R u+r "$D"
}
then_restore() {
	move_back
	compact
	spool topics backup -q -d "$D" old/backup
	spool topics delete -d "$D" t -y -q
	spool topics restore -d "$D" old/backup >/dev/null 2>&1
}
warning='cannot tell whether t-0 was restored'

for served in false true; do
	for way in 'move_back --lines' 'copy_over --transaction' 'replace_changed --lines' \
		'copy_segments --lines' 'then_chmod --lines' 'then_restore --lines'; do
		# shellcheck disable=SC2086  # a list of words
		set -- $way
		[ "$1" != replace_changed ] || [ "$(stat -c %W .)" != 0 ] || continue
		fresh
		load "$2"
		cp -a "$D" old
		echo 2:2 >>in
		load "$2"
		"$1"
		compact
		load "$2"
		expect_status 0
		expect_err_has "$warning"
		compact
		load "$2"
		expect_ok
	done

	# The folder has the last record, and is not doubted later either.
	fresh
	load
	cp -a "$D" old
	move_back
	for change in compact :; do
		load
		expect_ok
		$change
	done

	# A running load that has made the folder itself.
	fresh
	begin
	start spool produce t in -K: --resume state -f "$where" 2>said
	running=$pid
	eventually 30 grep -qs '^count 1$' state
	eventually 30 idle "$running"
	mkdir old
	cp -a "$D/t-0" old
	echo 2:2 >>in
	eventually 30 grep -q '^count 2$' state
	eventually 30 idle "$running"
	if "$served"; then end; else freeze "$running"; fi
	move_back
	compact
	begin
	kill -CONT "$running"
	echo 3:3 >>in
	eventually 60 grep -q "$warning" said
	kill "$running"
	finish "$running" 30
	end
done

# Without a receipt, only the folder tells this log from one whose records have expired.
fresh
load --at-least-once
cp -a "$D" old
echo 2:2 >>in
load --at-least-once
rm -r "$D"
mv old "$D"
echo 1:other | spool produce -d "$D" t -K: -q
spool topics trim -d "$D" t -o 2 -y -q >/dev/null
load --at-least-once
expect_err_has "$warning"
