#!/bin/sh
# ctest: slow
# Long runs of plain records are printed in a way of their own: what it prints, commits and says is
# what the way for all records does.
. "$(dirname "$0")/../common.sh"

count=150000
seq -f '%040g' 1 "$count" >want

# same NAME [OPTION..]: by its values alone, and by a format that says the same.
same() {
	name=$1
	shift
	run spool consume "$name" "$@" -F '%v\n'
	cp out out.careful
	cp err err.careful
	careful=$status
	run spool consume "$name" "$@"
	expect_status "$careful"
	cmp out out.careful || fail "$name $*: other records"
	cmp err err.careful || fail "$name $*: other words"
}

for codec in none zstd; do
	spool produce "$codec" -z "$codec" <want
	same "$codec"
	expect_ok
	cmp out want || fail "$codec: not what went in"
	run spool consume "$codec" -g g
	expect_ok
	cmp out want || fail "$codec: not what went in, to a group"
	expect_eq "$count" "$(spool groups describe g -t "$codec" --format tsv | awk -F '\t' \
		'NR == 1 { for (i = 1; i <= NF; ++i) if ($i == "current_offset") f = i } END { print $f }')" committed
done
same none -o 1000
same none -o 0:130000
spool consume none | cmp - want || fail 'not what went in, through a pipe'

# Damage ends it where it is, or is passed over.
log=$SPOOL_DIR/none-0/00000000000000000000.log
size=$(wc -c <"$log")
printf 'XXXX' | dd of="$log" bs=1 seek="$((size * 2 / 3))" conv=notrunc 2>dd.err
same none
expect_status 6
expect_err_has damaged
same none --skip-damaged
[ "$(wc -l <out)" -gt "$((count / 2))" ] || fail 'what is behind the damage is missing'

# The same for produce, which takes much text of a file in a way of its own: what is stored, said
# and counted is what it is through a pipe.
twice() {
	input=$1
	shift
	mkfifo pipe
	cat "$input" >pipe &
	spool produce piped "$@" <pipe 2>piped.err && piped=0 || piped=$?
	wait "$!" || true  # nobody may have read it to its end
	rm pipe
	run spool produce filed "$@" <"$input"
	expect_status "$piped"
	sed -i 's/[0-9]* bytes or more/N bytes or more/' err piped.err  # it is said as soon as it is seen
	sed "s/'filed'/'piped'/" err | cmp - piped.err || fail "$input $*: other words"
	for topic in piped filed; do
		spool consume "$topic" >"$topic.out"
	done
	case $* in
	*partitions*)
		sort -o piped.out piped.out
		sort -o filed.out filed.out
		;;
	esac
	cmp piped.out filed.out || fail "$input $*: other records"
	spool topics delete piped filed -y
}
twice want
cmp filed.out want || fail 'another order'
twice want --partitions 3
twice want -z lz4
(cat want && head -c 3000000 /dev/zero | tr '\0' x && echo && cat want && printf 'no end') >odd
twice odd
twice odd --max-record-bytes 1000000 --on-bad skip
run spool produce filed --max-record-bytes 1000000 <odd
expect_status 5
expect_err_has "line $((count + 1)):" 'nothing is stored'
tr '\n' 0 <want >one-line
twice one-line
yes '' | head -c 5000000 >empty
twice empty
