#!/bin/sh
# --grep, --key and --header know characters, not bytes, by the locale; a byte that is no character
# there hides no record.
. "$(dirname "$0")/../common.sh"

e_acute=$(printf '\303\251')
e_grave=$(printf '\303\250')
a_umlaut=$(printf '\303\244')
o_umlaut=$(printf '\303\266')
printf '\303\250\n\303\251\n\303\204b\nab\n\377b\n' | spool produce u
finds() {
	run spool consume u --grep "$1"
	expect_ok
	expect_out "$2"
}
finds "[${e_acute}]" '\0303\0251\n'
finds '^.b$' '\0303\0204b\nab\n\0377b\n'
finds '^[^a]b$' '\0303\0204b\n\0377b\n'
finds '^[[:alpha:]]+$' '\0303\0250\n\0303\0251\n\0303\0204b\nab\n'
finds "^(${e_acute}?ab|${e_grave})\$" '\0303\0250\nab\n'
finds '^.*$' '\0303\0250\n\0303\0251\n\0303\0204b\nab\n\0377b\n'
finds 'b$' '\0303\0204b\nab\n\0377b\n'

printf '\303\244:1\nb:2\nbc:3\n\377:4\n' | spool produce k -K:
run spool consume k --key '?'
expect_out '1\n2\n4\n'
run spool consume k --key "[${a_umlaut}${o_umlaut}]"
expect_out '1\n'
spool produce h -H n="$o_umlaut" --value 1
run spool consume h --header 'n=?'
expect_out '1\n'
run spool replay k --key '?' --speed max
expect_out '1\n2\n4\n'

# A NUL byte is a character as others are.
printf 'abc\000def:5\n' | spool produce k -K:
run spool consume k --key abc
expect_out ''
run spool consume k --key '*def'
expect_out '5\n'
printf 'x\000y\n' | spool produce nul
run spool consume nul --grep '^x.y$'
expect_out 'x\0000y\n'

# Values may have newlines, so one in a pattern is an ordinary character.
printf 'a\000b\000a\nb\000' | spool produce multiline -0
for option in --fixed-strings -i -q; do
	run spool consume multiline --grep "$(printf 'a\nb')" "$option" -0
	expect_out 'a\nb\0000'
done

# The locale does not matter.
for locale in C none_such; do
	expect_eq "$(spool consume u --grep '^..$')" "$(LC_ALL=$locale spool consume u --grep '^..$')"
	expect_eq "$(spool consume k --key '?')" "$(LC_ALL=$locale spool consume k --key '?')"
done
echo line >"$(printf '\303\251.txt')"
LC_ALL=C spool produce named '?.txt' --resume state
expect_eq line "$(spool consume named)"

# A key or header that looks like a pattern also matches its own text.
spool produce odd -k 'a[1]' -H 'h=[x]' --value 1
spool produce odd -k a1 --value 2
spool produce odd -k b --value 3
run spool consume odd --key 'a[1]'
expect_ok
expect_out '1\n2\n'
expect_eq 1 "$(spool consume odd --header 'h=[x]')"
