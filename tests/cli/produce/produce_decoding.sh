#!/bin/sh
# ctest: slow
# --encoding: how far a bad character reaches, what -K drops, and what an append costs.
. "$(dirname "$0")/../common.sh"
cd "$T"

# spoils_one_line ENCODING BYTES
spoils_one_line() {
	{ printf %b "$2" && printf '\nsecond\nthird\n' | iconv -t "$1"; } >bad
	run spool produce stopped bad --encoding "$1"
	expect_status 5
	expect_err_has "'bad' line 1" "not valid in $1"
	n=0
	for more in '' "--resume=$1.bad" --pipe=cat; do
		n=$((n + 1))
		spool produce "bad$n-$1" bad --encoding "$1" --on-bad skip ${more:+"$more"} 2>err
		expect_eq 'second third ' "$(spool consume "bad$n-$1" -D ' ')" "$1 $more"
	done
}
spoils_one_line UTF-16LE '\075\0330'
spoils_one_line UTF-16BE '\0334\01'
spoils_one_line UTF-32LE '\01\01\01\01'
spoils_one_line ASCII '\0303\0251'
spoils_one_line UTF-8 '\0351'
spoils_one_line SHIFT_JIS '\0202'
spoils_one_line GB18030 '\0201\060'
spoils_one_line ISO-2022-JP '\033\044B\044'

printf '\377\376a\0\n\0b' | gzip >odd.gz
run spool produce odd odd.gz --resume odd.state
expect_status 5
expect_err_has 'line 2' 'not valid in UTF-16LE'

# killed TOPIC CMD...: kills the load as soon as it has stored a record, before its first checkpoint.
killed() {
	segment=$D/$1-0/00000000000000000000.log
	shift
	start "$@" --rate 100
	eventually 30 test -s "$segment"
	kill -KILL "$pid"
	finish "$pid" 30
}
{ echo id && seq -f k%.0f 5000; } >table.csv

# Releases up to 0.10.0 guessed UTF-16 without a mark. Such a job stops until it gets --encoding.
iconv -t UTF-16LE table.csv >bare.csv
set -- spool produce bare bare.csv --input csv --resume bare.state
killed bare "$@" --encoding UTF-16LE
python3 - <<'END'
import ctypes, pathlib, re
xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
xxh3.restype = ctypes.c_uint64
state = pathlib.Path("bare.state")
text = state.read_bytes().partition(b"xxh3 ")[0]
text = re.sub(rb"(note options (\w{8})) .*", rb"\1 00000000 --input=\2 encoding= 00000000", text, count=1)
state.write_bytes(text + b"xxh3 %016x\n" % xxh3(text, ctypes.c_size_t(len(text))))
END
run "$@"
expect_status 4
expect_err_has 'was begun with --encoding UTF-16LE'
"$@" --encoding UTF-16LE
expect_eq 5000 "$(records bare)"

# Any other interrupted job keeps its options.
{ printf '\377\376' && iconv -t UTF-16LE table.csv; } >marked.csv
set -- spool produce marked marked.csv --input csv --resume marked.state
killed marked "$@"
run "$@" --encoding UTF-16LE
expect_status 4
"$@"
expect_eq 5000 "$(records marked)"

# keyed WANTED OPTION...
keyed() {
	wanted=$1
	shift
	expect_eq "$wanted" "$(printf '\357\273\277k:v\r\n' | spool produce keyed "$@" --report='%k{hex} %v{hex}')" "$*"
}
keyed '6b 76' -K:
keyed '6b 760d' -K: -D '\n'
keyed '6b efbbbf6b3a760d' -k k

ends_with() {
	[ "$(spool consume "$encoding" -n 1 2>/dev/null)" = "$1" ]
}
bytes_read() {
	sed -n 's/^rchar: //p' "/proc/$pid/io"
}
word=$(printf 'caf\303\251')
for encoding in WINDOWS-1252 CP1258 GB18030 UTF-16LE UTF-32BE; do
	exec 7>"$encoding.log"
	seq -f "$word %.0f" 400000 | iconv -f UTF-8 -t $encoding >&7
	start spool produce $encoding "$encoding.log" -f --resume "$encoding.state" --encoding $encoding
	eventually 60 ends_with "$word 400000"
	before=$(bytes_read)
	for n in 400001 400002 400003; do
		echo "$word $n" | iconv -f UTF-8 -t $encoding >&7
		eventually 30 ends_with "$word $n"
	done
	[ $(($(bytes_read) - before)) -lt "$(wc -c <"$encoding.log")" ] || fail "$encoding is read again"
	kill "$pid"
	finish "$pid" 30
	expect_eq "$(seq -f "$word %.0f" 400003 | cksum)" "$(spool consume $encoding | cksum)"
done
