#!/bin/sh
# Which files are new; --encoding, --exclude, spool's own stderr, and headers that come back.
# ctest: sample
. "$(dirname "$0")/../common.sh"
need iconv

got() {
	spool consume "$1" -D ' '
}

# Equal text does not continue a file under another name, even if that has just been purged.
mkdir flat day1
seq 2 | tee day1/members >flat/1.csv
spool produce flat 'flat/*' --resume flat.state
spool produce dated 'day*/members' --resume dated.state
rm -r flat/1.csv day1
mkdir day2
seq 3 | tee day2/members >flat/2.csv
run spool produce flat 'flat/*' --resume flat.state
expect_err_has 'as a new file'
run spool produce dated 'day*/members' --resume dated.state
expect_eq '1 2 1 2 3 ' "$(got flat)"
expect_eq '1 2 1 2 3 ' "$(got dated)"

# A job hears once that its exports begin alike, and never of a file that had only a header.
mkdir exports
for day in 1 2 3 4; do
	rm -f exports/*
	{ echo id,eur && seq -f %g,5 2 "$day"; } >"exports/$day.csv"
	touch -d "2020-01-0$day" "exports/$day.csv"
	run spool produce exports 'exports/*' --input csv --resume exports.state
	case $day in
	2 | 4) expect_ok ;;
	3) expect_err_has "spool: '" 'begins like' ;;
	esac
done
# The same time is evidence of a copy.
cp -p exports/4.csv exports/copy.csv
rm exports/4.csv
run spool produce exports 'exports/*' --input csv --resume exports.state
expect_err_has warning: 'begins like'

# Samples cannot show an edit in the middle of a file that has also grown, but the full check does.
seq 100000 >edited
start spool produce edited edited -f --resume edited.state 2>follower.err
has_records() {
	[ "$(records edited 2>/dev/null)" -ge "$1" ]
}
eventually 30 has_records 100000
freeze "$pid"
printf X | dd of=edited bs=1 seek=300000 conv=notrunc status=none
echo more >>edited
kill -CONT "$pid"
eventually 30 has_records 200001
grep -q 'as a new file' follower.err || fail 'the edit is not reported'
kill "$pid"
finish "$pid" 30

# A file that has not changed was not truncated, whatever appears beside it.
seq 2 >same
spool produce same 'same*' --resume state.same
seq 3 | gzip >same.gz
run spool produce same 'same*' --resume state.same
expect_err_has "same.gz' begins like"
expect_eq '1 2 1 2 3 ' "$(got same)"

# A rotation that no run has seen under its first name.
mkdir logs
echo a1 >logs/a.log
spool produce logs 'logs/*.log' --resume logs.state
echo b1 >logs/b.log.1
echo b2 >logs/b.log
spool produce logs 'logs/*.log' --resume logs.state
expect_eq 'a1 b1 b2 ' "$(got logs)"

e=$(printf '\303\251')
euro=$(printf '\342\202\254')
printf 'name;price\r\nRen\351e;5 \200\r\n' >latin.csv
run spool produce table latin.csv --input csv
expect_status 5
expect_err_has '--encoding WINDOWS-1252'
spool produce table latin.csv --input csv --encoding WINDOWS-1252
expect_eq "{\"name\":\"Ren${e}e\",\"price\":\"5 $euro\"} " "$(got table)"

# Characters of several bytes cross the reads, from a pipe and from a file that is resumed.
seq -f "%.0f $(printf '\346\227\245\346\234\254')" 100000 >wanted
iconv -f UTF-8 -t SHIFT_JIS wanted >japanese
spool produce piped --encoding SHIFT_JIS <japanese
head -c 500001 japanese >growing
spool produce grown growing --encoding SHIFT_JIS --resume grown.state -q
tail -c +500002 japanese >>growing
spool produce grown growing --encoding SHIFT_JIS --resume grown.state
for topic in piped grown; do
	spool consume "$topic" | cmp - wanted
done

printf '\357\273\277\303\251\n' | spool produce marked --encoding WINDOWS-1252
printf '\377\376\351\000\n\000' | spool produce marked --encoding WINDOWS-1252
expect_eq "$e $e " "$(got marked)"
echo "$e" >utf8
run spool produce twice utf8 --encoding WINDOWS-1252
expect_ok
run spool produce twice utf8 --encoding WINDOWS-9999
expect_status 2

mkdir -p mixed/old
for name in a.txt b.tmp c.part old/d.txt; do
	echo "$name" >"mixed/$name"
done
printf 'unfinished' >mixed/e.txt
for _ in 1 2; do
	spool produce chosen 'mixed/**' --resume chosen.state --exclude '*.tmp' --exclude '*.part' \
		--exclude mixed/old/ 2>>mixed/errors
done
grep -q 'held back' mixed/errors || fail 'stderr is empty'
expect_eq 'a.txt ' "$(got chosen)"
spool produce listed mixed/a.txt mixed/b.tmp --exclude '*.tmp'
expect_eq 'a.txt ' "$(got listed)"

printf 'Name , ID\nana,1\n' | spool produce named --input csv --no-header --columns id:int,name
expect_eq '{"name":"ana","id":1} ' "$(got named)"
printf 'id,name\n1,ana\n' >users.csv
spool produce users users.csv --input csv --resume users.state
mv users.csv users.csv.1
printf 'NAME, Id\nbob,2\n' >users.csv
spool produce users users.csv --input csv --resume users.state
expect_eq '{"id":"1","name":"ana"} {"name":"bob","id":"2"} ' "$(got users)"
