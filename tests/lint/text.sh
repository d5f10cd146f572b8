#!/bin/sh
# Rules on the text of our files that need no compiler.
set -eu
. tests/lint/common.sh
found=$(mktemp)
trap 'rm -f "$found"' EXIT

# Reads "FILE:LINE:TEXT" lines, prints them with what is wrong.
report() {
	sed "s|\$|    <- $1|" >>"$found"
}
# match WHAT REGEX PATTERN..: files of PATTERN.. whose lines match.
match() {
	what=$1
	regex=$2
	shift 2
	# -I: not in binary files.
	files "$@" | { LC_ALL=C xargs -r grep -HnIE -e "$regex" || true; } | report "$what"
}
tab=$(printf '\t')

match 'trailing blank' "[ $tab]+\$" '*'
match 'left over' '(^|[^[:alnum:]_])(TO[D]O|FIX[M]E|X[X]X)([^[:alnum:]_]|$)' '*'
match 'over 100 columns' '^.{101}' '*.cc' '*.h'
files '*.cc' '*.h' '*.sh' '*.cmake' '*CMakeLists.txt' .ci/run |
	{ LC_ALL=C xargs -r grep -Hn "[^ -~$tab]" || true; } | report 'not ASCII'

# Calls that write past a buffer, keep hidden state or start a shell. Comments may name them.
calls='sprintf|vsprintf|strcpy|strcat|gets|strtok|system|popen'
banned() {
	what=$1
	regex=$2
	shift 2
	files "$@" | { xargs -r grep -lE "$regex" || true; } | while IFS= read -r name; do
		sed 's,//.*,,' "$name" | { grep -nE "$regex" || true; } | sed "s|^|$name:|"
	done | report "$what"
}
banned 'banned call' "(^|[^_[:alnum:].>:]|std::|[^:]::|^::)($calls)[[:blank:]]*\\(" '*.cc' '*.h'
# A store into a mapping dies by SIGBUS on a full disk instead of failing; the two calls share or
# take pages that the log may still change.
banned 'not for the log' \
	'(^|[^_[:alnum:].>:]|[^:]::|^::)((copy_file_range|splice|vmsplice)[[:blank:]]*\(|PROT_WRITE)' \
	'lib/*.cc' 'lib/*.h'

# With -z, a text file is one line.
files | grep -v '^tests/fuzz/corpus/' | { xargs -r grep -lI '' || true; } |
	{ LC_ALL=C xargs -r grep -lzP '[^\n]\z' || true; } | report 'no newline at the end'
# over LIMIT: the files of wc's output with a larger count.
over() {
	awk -v limit="$1" '$1 > limit && $2 != "total" { print $2 }'
}
files | grep -vE '^tests/(fuzz/corpus|golden)/' | xargs -r wc -c | over 262144 | report 'over 256 KB'
files 'lib/*' 'src/*' 'cmd/*' | xargs -r wc -l | over 800 | report 'over 800 lines'

files | while IFS= read -r name; do
	case $name in
	CMakeLists.txt | CMakePresets.json | README.md | CHANGELOG.md | LICENSE | .*) ;;
	src/* | cmd/* | lib/* | tests/* | man/* | completions/*) ;;
	*) echo "$name: has no place at the top level" ;;
	esac
done >>"$found"

cat "$found"
[ ! -s "$found" ]
