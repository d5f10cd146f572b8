#!/bin/sh
# ctest: threads long sample slow
# produce --resume stores each record of each file once, whatever happens to the files between runs.
# shellcheck source=../common.sh
. "$(dirname "$0")/../common.sh"
need gzip zstd

# scene NAME: a new folder, topic and state file.
scene() {
	topic=$1
	mkdir "$T/$where-$1"
	cd "$T/$where-$1"
}
load() {
	run spool produce "$topic" --resume state "$@"
}
# loaded 'A B C' ARGUMENT..: a run succeeds, and the topic then has these values.
loaded() {
	want=$1
	shift
	load "$@"
	expect_status 0
	expect_eq "$want" "$(spool consume "$topic" | paste -sd' ')" "$where $topic"
}

common_scenes() {
	scene grow
	printf 'a\nb\n' >f
	loaded 'a b' f
	expect_err ''
	loaded 'a b' f
	expect_err ''
	printf 'c\nd' >>f
	loaded 'a b c' f
	expect_err_has 'held back'
	printf 'e\n' >>f
	loaded 'a b c de' f
	mv f g
	loaded 'a b c de' g
	echo f >>g
	gzip g
	loaded 'a b c de f' g.gz
	expect_err ''

	scene target
	echo a >f
	loaded a f
	run spool produce other --resume state f
	expect_status 4
	expect_err_has "writes to topic 'target', not 'other'"
	run spool topics describe other
	expect_status 3
	spool topics delete target --yes >/dev/null
	load f
	expect_status 4
	spool topics create target >/dev/null
	load f
	expect_status 4
	expect_err_has "the job's topic was never"

	scene bad
	printf 'a:1\nb\nc:3\n' >f
	load f -K:
	expect_status 5
	expect_err_has "f' line 2"
	load f -K:
	expect_err_has "f' line 2"
	sed -i 's/^b/b:2/' f
	loaded '1 2 3' f -K:

	scene options
	seq 5 >f
	loaded '1 2' f -c 2 -z zstd --source-header
	loaded '1 2 3 4 5' f -z zstd --source-header=file
	expect_eq 'spool.source=f file=f' "$(spool consume options -F '%h\n' | uniq | paste -sd' ')"

	scene csv
	printf 'id;note\r\n1;"a\r\n' >f.csv
	load f.csv --input csv
	printf 'b"\r\n' >>f.csv
	loaded '{"id":"1","note":"a\r\nb"}' f.csv --input csv
	printf '2;c\r\n' >>f.csv
	loaded '{"id":"1","note":"a\r\nb"} {"id":"2","note":"c"}' f.csv --input csv
}

where=directory
common_scenes

scene alike
echo a >one
cp -p one two
loaded 'a a' one two ./one
printf 'a\nb\n' >three
loaded 'a a a b' one two three
# A new file under an old name, with a new inode or the old one.
rm one
echo c >one
echo d >two
loaded 'a a a b c d' one two three
expect_err_has "two' was truncated or overwritten"
printf 'e\nb\n' >three
loaded 'a a a b c d e b' three

scene complete
printf 'a\nb' >f
loaded a f
expect_err_has --complete
loaded 'a b' f --complete
printf '\3757zXZ\n' >f.xz
load f f.xz --source-header
expect_status 5
expect_err_has "xz files cannot be unpacked" 'had other options'

scene parts
echo a >part
loaded a 'part*'
cp part part-2
loaded 'a a' 'part*'

# An edit that keeps the size and the time.
scene edited
seq 3 >f
loaded 1 f -c 1
cp -p f times
seq 4 6 >f
touch -r times f
load f
expect_status 1
loaded '1 4 5 6' f

scene link
printf 'a\nb' >v1
ln -s v1 current
loaded a current
echo c >v2
ln -sf v2 current
loaded 'a b c' current

scene copies
echo a >f
loaded a f
gzip -k f
loaded a f f.gz
expect_err ''
loaded a f.gz
rm f
loaded a f.gz
gzip -d f.gz
zstd -q --rm f
loaded a f.zst

scene create
echo old >log.1
touch -d '1 hour ago' log.1
printf 'a\nb' >log
loaded a log
# Three rotations, of which no run sees the middle one. The first loses its unfinished line.
for line in c d; do
	[ ! -f log.2.gz ] || mv log.2.gz log.3.gz
	gzip log.1
	mv log.1.gz log.2.gz
	mv log log.1
	echo $line >log
done
loaded 'a b c d' log
expect_err ''
mv log log-20260131
loaded 'a b c d' log

# rotated_once NAME: a scene in which log.1 and log are stored.
rotated_once() {
	scene "$1"
	echo a >log
	touch -d '1 hour ago' log
	loaded a log
	mv log log.1
	echo b >log
	loaded 'a b' log
}

# A later generation takes the number of a purged one, and begins with the same text.
for compress in true gzip; do
	rotated_once "reused-$compress"
	rm log.1
	mv log purged
	printf 'a\nc\n' >log
	mv log log.1
	$compress log.1
	echo d >log
	rm purged
	loaded 'a b a c d' log
	expect_err_has 'begins like'
done

# Without a rotation, the number identifies a copy that has a new mtime.
rotated_once compressed-late
gzip <log.1 >log.1.gz
rm log.1
echo c >>log
loaded 'a b c' log

rotated_once restored-in-place
mkdir old
mv log log.1 old
cp old/* .
rm -r old
loaded 'a b' log

scene writer
printf 'a\nb' >log
loaded a log
exec 5>>log
mv log log.1
: >log
loaded a log
echo c >&5
exec 5>&-
echo d >log
loaded 'a bc d' log

scene copytruncate
printf 'head\na\n' >log
loaded 'head a' 'log*'
echo b >>log
cp log log.1
loaded 'head a b' 'log*'
expect_err_has 'is a copy of'
echo c >>log
loaded 'head a b c' 'log*'
printf 'head\nd\n' >log
loaded 'head a b c head d' 'log*'
expect_err_has "finishing it from"
printf 'e\nunfinished' >>log
loaded 'head a b c head d e' 'log*'
: >log
load 'log*' -q
expect_err_has 'were not stored and are lost'

# logrotate gives a compressed copy the time that the log had when the rotation began. A run may see
# both copies, only the plain one, or neither, and the next generation has the same text.
for seen in both plain neither; do
	scene "backdated-$seen"
	echo a >log
	loaded a 'log*'
	touch -r log began
	echo b >>log
	until [ -n "$(find log -newer began)" ]; do touch log; done
	loaded 'a b' 'log*'
	cp log log.1
	until [ -n "$(find log -newer log.1)" ]; do : >log; done
	[ "$seen" = neither ] || loaded 'a b' 'log*'
	gzip -k log.1
	touch -r began log.1.gz
	if [ "$seen" = both ]; then
		loaded 'a b' 'log*' -q
		expect_err ''
	fi
	rm log.1
	mv log.1.gz log.2.gz
	loaded 'a b' 'log*' -q
	expect_err ''
	printf 'a\nb\n' | tee log | gzip >log.1.gz
	touch -r log log.1.gz
	: >log
	loaded 'a b a b' 'log*'
done

# Each generation of the log begins with all the text of the one before.
beats() {
	yes beat | head -n "$1" >>log
}
copytruncate() {
	[ ! -e log.1 ] || mv log.1 log.2
	cp log log.1
	until [ -n "$(find log -newer log.1)" ]; do
		: >log
	done
}
for pattern in log 'log*'; do
	scene "repeats${#pattern}"
	beats 1
	loaded beat "$pattern"
	copytruncate
	beats 2
	copytruncate
	beats 3
	loaded 'beat beat beat beat beat beat' "$pattern"
	expect_err_has 'storing all of it as a new file'
	loaded 'beat beat beat beat beat beat' "$pattern"
done
scene outgrown
beats 20000
load log
copytruncate
beats 20001
load log
expect_err_has "warning: '$PWD/log.1' is a copy of" 'stored only once'

# A copy of a job whose files still exist, finished or not.
for program in '' --pipe=cat; do
	scene "copied${#program}"
	mkdir job
	cd job
	echo a >f
	loaded a f $program
	cp -a . ../copy
	cd ../copy
	load f $program
	expect_status 4
	rm ../job/state
	loaded 'a a' f $program
	expect_err_has "copy/f' begins like" "job/f', but" 'storing all of it as a new file'
	loaded 'a a' f $program
	expect_err ''
done

# A rotation stays before the file that was seen first, while that was empty.
scene order
: >log
loaded '' 'log*'
printf 'a\nb\n' >log.1
loaded a 'log*' -c 1
echo c >>log
mv log.1 log.2
mv log log.1
: >log
loaded 'a b c' 'log*'

scene glob
loaded '' '*' -v
expect_err_has "no file matches"
echo a >one
loaded a '*'
loaded a '*'

scene json
printf '[\n {"a": 1.0},\n {"a"' >f
loaded '{"a":1.0}' f --input json
printf ': 2},\n 3\n]\n' >>f
loaded '{"a":1.0} {"a":2} 3' f --input json
printf '\377\3761\000\n\000' >wide
loaded '{"a":1.0} {"a":2} 3 1' wide --input json
printf '2\000\n\000' >>wide
loaded '{"a":1.0} {"a":2} 3 1 2' wide --input json

scene joined
printf '1 a\n b\n2 c\n' >f
load f --record-start '^[0-9]'
printf '3 d\n e\n' >>f
load f --record-start '^[0-9]'
expect_eq '6 3 6' "$(spool consume joined -F '%V\n' | paste -sd' ')"

scene whole
printf a >f
loaded a f -w
printf b >>f
loaded 'a ab' f -w
loaded 'a ab' f -w

scene truncated
seq 100000 | gzip >all
head -c 100000 all >f.gz
load f.gz
expect_status 5
expect_err_has 'is truncated'
tail -c +100001 all >>f.gz
load f.gz
expect_ok
expect_eq "$(seq 100000 | cksum)" "$(spool consume truncated | cksum)"

scene mistakes
echo a >f
load missing
expect_status 1
run spool topics describe mistakes
expect_status 3
load
expect_status 2
load /dev/null
expect_status 2
loaded a f
load f --input json
expect_status 4
expect_err_has 'other framing options'
rm state
load f --report
expect_status 2
run spool produce mistakes state --resume f
expect_status 4
expect_file f 'a\n'
spool replay grow --to-topic copy --resume state
load f
expect_status 4
expect_err_has 'not a produce --resume file'

# Others write to the topic, and retention passes the place of the last checkpoint.
scene shared
echo a >f
loaded a f
seq 3 | spool produce shared
spool topics trim shared -o end -y 2>/dev/null
echo b >>f
loaded b f
expect_err ''

# Version 1 of the state file: 'a' and 'b' of a file that was compressed since.
scene fixture
printf 'a\nb\nc\n' | gzip >log.gz
spool topics create fixture >/dev/null
cp "$(dirname "$script")/produce_resume.state" state
touch -d @1700000000 log.gz
loaded c log.gz

cd "$T"
where=cluster
serve_cluster "$T/served"
export SPOOL_BOOTSTRAP_SERVER="$b"
common_scenes

# A slow load commits as it goes, and an idle one does not depend on its last records.
scene slow
seq 1000 >f
start spool produce slow f --resume state --rate 20
eventually 30 spool consume slow --fail-empty -q >/dev/null 2>&1
[ "$(records slow)" -lt 1000 ] || fail 'nothing was committed before the end'
kill -9 "$pid"
finish "$pid" 30
start spool produce slow f --resume state -f
eventually 30 grep -q '^count 1000$' state
kill -9 "$pid"
finish "$pid" 30
expect_eq "$(seq 1000 | cksum)" "$(spool consume slow | cksum)"
spool topics trim slow -o end -y 2>/dev/null
echo more >>f
loaded more f
