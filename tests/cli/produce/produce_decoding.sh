#!/bin/sh
# ctest: slow
# --encoding: how far a bad character reaches, when UTF-8 is suspected, and what an append costs.
. "$(dirname "$0")/../common.sh"
cd "$T"

# spoils_one_line ENCODING BYTES
spoils_one_line() {
	{ printf %b "$2" && printf '\nsecond\nthird\n' | iconv -t "$1"; } >bad
	run spool produce "bad-$1" bad --encoding "$1"
	expect_status 0
	expect_err_has warning
	expect_eq 'second third ' "$(spool consume "bad-$1" -n 2 -D ' ')" "$1"
}
spoils_one_line UTF-16LE '\075\0330'
spoils_one_line UTF-16BE '\0334\01'
spoils_one_line UTF-32LE '\01\01\01\01'
spoils_one_line SHIFT_JIS '\0202'
spoils_one_line GB18030 '\0201\060'
spoils_one_line ISO-2022-JP '\033\044B\044'

printf '\377\376a\0\n\0b' | gzip >odd.gz
run spool produce odd odd.gz --resume odd.state
expect_err_has 'invalid UTF-16'
expect_eq 2 "$(spool consume odd | wc -l)"

{ printf '\303\251\n' && seq 200000; } >utf8
{ cat utf8 && printf '\351\n'; } >latin
gzip -k utf8 latin
for suffix in '' .gz; do
	for option in --lines --count=1 --resume=state$suffix; do
		run spool produce "t$suffix" "latin$suffix" --encoding LATIN1 "$option"
		expect_ok
		run spool produce "t$suffix" "utf8$suffix" --encoding LATIN1 "$option"
		expect_err_has 'valid UTF-8'
	done
done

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
