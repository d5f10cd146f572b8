#!/bin/sh
# Usage: changelog.sh first|latest|notes|debian
# Reads CHANGELOG.md, whose sections begin with "## VERSION - YYYY-MM-DD" or
# "## VERSION - unreleased". Only `first` sees an unreleased section.
#   first   prints the version of the first section, and its date or "unreleased"
#   latest  prints the version and the date of the latest release
#   notes   prints the Markdown of the latest release
#   debian  prints all releases as a Debian changelog
set -eu
file=$(dirname "$0")/../CHANGELOG.md

refuse() {
	echo "changelog.sh: $*" >&2
	exit 2
}

# section VERSION: its text, with each list item on one line.
section() {
	awk -v version="$1" '
		/^## / { inside = ($2 == version); next }
		!inside { next }
		/^ +[^ ]/ && !/^ +- / { sub(/^ +/, ""); text = text " " $0; next }
		{ text = text "\n" $0 }
		END { gsub(/^\n+|\n+$/, "", text); print text }' "$file"
}

# debian_entry VERSION DATE: plain text within 80 columns. A table's row becomes an item, in which
# each cell after the first follows the title of its column.
debian_entry() {
	stamp=$(date -u -R -d "$2")
	printf 'spool (%s) unstable; urgency=medium\n\n' "$1"
	section "$1" | sed -E 's/`//g; s/\[([^][]*)\]\([^)]*\)/\1/g' | awk '
		!NF { rows = 0; next }
		/^### / { printf "%s  [ %s ]\n", (NR > 1 ? "\n" : ""), substr($0, 5); next }
		/^\|/ {
			gsub(/\\\|/, "\t")
			cells = split($0, cell, / *\| */) - 1
			if (!rows++) for (i = 3; i <= cells; ++i) title[i] = cell[i]
			if (rows <= 2) next
			row = "- " cell[2] "."
			for (i = 3; i <= cells; ++i) row = row " " title[i] ": " cell[i] "."
			gsub(/\t/, "|", row)
			$0 = row
		}
		{
			sub(/^ *- /, "")
			line = "  * " $1
			for (i = 2; i <= NF; ++i) {
				if (length(line " " $i) >= 80) {
					print line
					line = "   "
				}
				line = line " " $i
			}
			print line
		}'
	printf '\n -- The spool developers <spool@localhost>  %s\n' "$stamp"
}

heading='## [0-9]+\.[0-9]+\.[0-9]+ - ([0-9]{4}-[0-9]{2}-[0-9]{2}|unreleased)'
if bad=$(grep -n '^## ' "$file" | grep -m 1 -vxE "[0-9]+:$heading"); then
	refuse "CHANGELOG.md:${bad%%:*}: expected '## VERSION - YYYY-MM-DD' or '## VERSION - unreleased'"
fi
sections=$(awk '/^## / { print $2, $4 }' "$file")
releases=$(echo "$sections" | grep '[0-9]$') || refuse 'CHANGELOG.md has no release'
latest=${releases%% *}

case $#:${1-} in
1:first) echo "$sections" | head -n 1 ;;
1:latest) echo "$releases" | head -n 1 ;;
1:notes) section "$latest" ;;
1:debian)
	echo "$releases" | while read -r version date; do
		[ "$version" = "$latest" ] || echo
		debian_entry "$version" "$date"
	done
	;;
*) refuse 'usage: changelog.sh first|latest|notes|debian' ;;
esac
