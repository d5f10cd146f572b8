#!/bin/sh
# The options of --help and those of the manual are the same: letters, long names, aliases, values.
# Common ones stand in spool(1), those of a command in its own page; and each command has a page.
# spool-programs(7) explains some of consume's options at length, and must spell them the same.
# The subcommands of serve each have a section of spool-security(7), below their shared options.
# A section may repeat a shared option to give it more names.
set -eu
. tests/lint/common.sh
: "${SPOOL:?the path of the program}"
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

# Both print options as lines `LETTER --LONG [--ALIAS..] [VALUE]`, LETTER `-` where there is none.

# of_help common|own: from a help text. What is said of an option stands behind two blanks, or on
# the next line.
of_help() {
	awk '/^          / { printf "  %s", substr($0, 11); next }
		{ printf "%s%s", (NR == 1 ? "" : "\n"), $0 }
		END { print "" }' |
		awk -v part="$1" '
			/^[a-z].*:$/ { now = "own" }
			/^common options:$/ { now = "common" }
			now != part || !/^  (-., |    )--/ { next }
			{
				letter = substr($0, 4, 1)
				left = substr($0, 7)
				said = ""
				if (match(left, /  +/)) {
					said = substr(left, RSTART + RLENGTH)
					left = substr(left, 1, RSTART - 1)
				}
				name = left
				sub(/[[ ].*/, "", name)
				value = substr(left, length(name) + 1)
				sub(/^ /, "", value)
				also = ""
				gsub(/  +/, " ", said)
				if (match(said, /\(also --[^)]*\)$/)) {
					also = " " substr(said, RSTART + 6, RLENGTH - 7)
					gsub(/,/, "", also)
				}
				print (letter == " " ? "-" : letter) " " name also (value == "" ? "" : " " value)
			}' | sort
}

# of_manual PAGE..: from the terms of list items, such as "- `-t`, `--topic T`; `--include RE`\".
of_manual() {
	awk '
		/^ *- / { term = ""; in_term = /^ *- `-[-a-zA-Z0-9]/ }
		/^$/ { in_term = 0 }
		in_term { term = term $0 }
		in_term && /\\$/ {
			in_term = 0
			options = split(term, option, ";")
			for (i = 1; i <= options; ++i) {
				letter = "-"
				names = ""
				parts = split(option[i], part, "`")
				for (j = 2; j <= parts; j += 2) {
					if (part[j] ~ /^--/) names = names " " part[j]
					else letter = substr(part[j], 2)
				}
				sub(/\[=/, " [=", names)
				print letter names
			}
		}' "$@" | sort
}

# compare PAGE: $dir/help and $dir/manual.
compare() {
	if [ ! -s "$dir/help" ]; then
		echo "$1: no option was found in the help text"
	fi
	diff "$dir/help" "$dir/manual" | sed -n \
		-e "s|^< \(.*\)|$1: lacks: \1|p" -e "s|^> \(.*\)|$1: not in --help: \1|p"
}

{
	"$SPOOL" --help >"$dir/program"
	of_help common <"$dir/program" >"$dir/help"
	of_manual man/spool.1.md >"$dir/manual"
	compare man/spool.1.md

	commands=$(sed -n '/^commands:$/,/^$/s/^  \([a-z-]*\) .*/\1/p' "$dir/program")
	if [ -z "$commands" ]; then
		echo "no command was found in the help text"
	fi
	for command in $commands; do
		page=man/spool-$command.1.md
		if [ ! -f "$page" ]; then
			page=man/spool-$command.8.md
		fi
		if [ ! -f "$page" ]; then
			echo "$page: is missing"
			continue
		fi
		if ! grep -qxF -e "- \`$command\`\\" man/spool.1.md; then
			echo "man/spool.1.md: lacks the command $command"
		fi
		"$SPOOL" "$command" --help >"$dir/text"
		of_help own <"$dir/text" >"$dir/help"
		of_manual "$page" >"$dir/manual"
		compare "$page"
		of_help common <"$dir/text" >"$dir/help"
		of_manual man/spool.1.md >"$dir/manual"
		compare man/spool.1.md
	done
	"$SPOOL" consume --help | of_help own >"$dir/help"
	of_manual man/spool-programs.7.md | comm -23 - "$dir/help" |
		sed 's|^|man/spool-programs.7.md: not in --help: |'
	for command in $("$SPOOL" serve --help | sed -n 's/^  \([a-z]*\) ACTION .*/\1/p'); do
		"$SPOOL" serve "$command" --help | of_help own >"$dir/help"
		awk -v own="### spool serve $command" '/^##/ { here = $0 == own || /^## Managing users/ } here' \
			man/spool-security.7.md | of_manual |
			awk '{ row[$2] = length($0) > length(row[$2]) ? $0 : row[$2] } END { for (name in row) print row[name] }' |
			sort >"$dir/manual"
		compare "man/spool-security.7.md, serve $command"
	done
	for page in man/spool-*.1.md man/spool-*.8.md; do
		command=${page#man/spool-}
		command=${command%.[18].md}
		case " $(echo "$commands" | tr '\n' ' ') " in
		*" $command "*) ;;
		*) echo "$page: there is no such command" ;;
		esac
	done
} >"$dir/found"
sort -u "$dir/found"
[ ! -s "$dir/found" ]
