#!/bin/sh
# The manual: its Markdown passes markdown.py, and each page converts to a man page that mandoc
# accepts, that has a NAME line and no leftover Markdown, and that fits 80 columns outside examples.
set -eu
. tests/lint/common.sh
need lowdown
need mandoc
need python3
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
{
	files '*.md' | xargs python3 tests/lint/markdown.py || echo 'tests/lint/markdown.py failed'
	files 'man/*' | sed -E '/(\.[1-8]|\/README)\.md$/d; s/$/: is not named NAME.SECTION.md/'
	for source in $(files 'man/*.[1-8].md'); do
		page=$(basename "$source" .md)
		grep -qF "]($page.md)" man/README.md || echo "man/README.md: does not link to $page.md"
		sh .packaging/manual/render.sh "$source" "$dir/$page"
		mandoc -T lint -W warning "$dir/$page" 2>&1 || true
		sed '/^\.EX/,/^\.EE/d' "$dir/$page" | mandoc -T ascii | sed 's/.\x08//g' >"$dir/text"
		grep -q "^ *${page%.*} - ." "$dir/text" || echo "$source: the man page has no NAME line"
		sed -nE -e "/.{81}/s|^ *|$source: over 80 columns in the man page: |p" \
			-e '/`|\*[[:alnum:]][[:alnum:] -]*\*|\]\(|\.md[>#]|<#|\|---/'"s|^ *|$source: Markdown in the man page: |p" "$dir/text"
	done
	while read -r link page; do
		[ -e "man/$page.md" ] || echo ".packaging/manual/links.txt: $link leads to no page"
	done <.packaging/manual/links.txt
	grep -q 'spool.*(1), Exit status' "$dir/spool-questions.7" ||
		echo 'man/spool-questions.7.md: the man page does not say where the answers are'
} >"$dir/found"
cat "$dir/found"
[ ! -s "$dir/found" ]
