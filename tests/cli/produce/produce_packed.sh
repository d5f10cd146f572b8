#!/bin/sh
# produce unpacks gzip and zstd, refuses other archives, and warns of what it or retention would spoil.
# ctest: sample
# shellcheck source=../common.sh
. "$(dirname "$0")/../common.sh"
need gzip zstd

seq 200000 >lines
for pack in gzip zstd; do
	# Two members or frames, under a name that says nothing.
	{ head -n 1000 lines | $pack && tail -n +1001 lines | $pack; } >packed
	run spool produce $pack packed
	expect_ok
	spool consume $pack | cmp - lines
	# shellcheck disable=SC2002  # a pipe with a name
	cat packed | spool produce $pack-pipe /dev/stdin
	spool consume $pack-pipe | cmp - lines

	head -c -5 packed >short
	run spool produce $pack-short short
	expect_status 5
	expect_err_has "the $pack file 'short' is truncated"
	run spool produce $pack-none short --transaction
	expect_status 5
	expect_eq 0 "$(records $pack-none)"
	{ cat packed && echo garbage; } >long
	run spool produce $pack-long long
	expect_status 5
	expect_err_has "cannot decompress the $pack file 'long'"

	run spool produce $pack-whole packed -w
	expect_ok
	spool consume $pack-whole -D '' | cmp - packed
	run spool produce $pack-stdin <packed
	expect_ok
	spool consume $pack-stdin | cmp - lines
done

printf '\3757zXZ\0\n1\n' >other.xz
run spool produce refused lines other.xz
expect_status 5
expect_err_has "'other.xz' has xz data"
run spool produce refused <other.xz
expect_status 5
for start in 'bzip2 BZh91AY&SY' 'lz4 \04"M\030' 'zip PK\03\04' 'Parquet PAR1\025\04'; do
	printf '%b\n' "${start#* }" >other
	run spool produce refused other
	expect_status 5
	expect_err_has "has ${start%% *} data"
done
expect_eq '' "$(spool consume refused 2>/dev/null)"
run spool produce unpacked --pipe 'tail -n 1' <other.xz
expect_ok
printf BZh | spool produce unpacked
expect_eq 1BZh "$(spool consume unpacked -D '')"

printf '\211PNG\r\n\032\n\0\0\0\rIHDR\n' >image.png
run spool produce image image.png
expect_status 0
expect_err_has "'image.png' looks like binary data" ' -w '
for framing in -w -0 '-D\n'; do
	run spool produce image image.png "$framing"
	expect_ok
done

# The NUL bytes of a wide encoding are gone after the conversion, so they show no binary data.
seq 3 | iconv -t UTF-16 >marked
run spool produce wide <marked
expect_ok
for encoding in UTF-16LE UTF-32BE; do
	seq 3 | iconv -t $encoding >unmarked
	run spool produce wide --encoding $encoding <unmarked
	expect_ok
done
expect_eq 123123123 "$(spool consume wide -D '')"
printf 'a,b\n1,2\n' | iconv -t UTF-16LE >unmarked
run spool produce wide unmarked --input csv
expect_status 5
expect_err_has '--encoding UTF-16LE'

echo '[{"a": 1}]' | gzip >values.gz
spool produce values values.gz --input json --source-header
run spool consume values -F '%h %v\n'
expect_out 'spool.source=values.gz {"a":1}\n'

run spool produce forever --value '{"at":"2020-01-01"}' --timestamp-from .at
expect_ok

# A finished archive with only the start of its namesake is another file, unless that has grown.
mkdir drop
seq 3 >drop/a.txt
spool produce starts 'drop/*' --resume starts.state
seq 2 | gzip >drop/a.txt.gz
run spool produce starts 'drop/*' --resume starts.state
expect_err_has "a.txt.gz' begins like" 'storing all of it as a new file'
seq 4 5 >drop/b.txt
spool produce starts 'drop/*' --resume starts.state
gzip -k drop/b.txt
echo 6 >>drop/b.txt
touch -d '+1 second' drop/b.txt
run spool produce starts 'drop/*' --resume starts.state
expect_err_has "warning: " "b.txt.gz' is a copy of"
seq 4 6 | zstd >drop/b.txt.zst
touch -d '+1 minute' drop/b.txt.zst
run spool produce starts 'drop/*' --resume starts.state
expect_err_has "b.txt.zst' is a copy of" 'a new file'
expect_eq 1,2,3,1,2,4,5,6 "$(spool consume starts | paste -s -d ,)"
