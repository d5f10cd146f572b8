#!/bin/sh
# Usage: render.sh man/NAME.SECTION.md OUTPUT
# Converts one page of the manual to a man page with lowdown, or with $LOWDOWN. The version and the
# date are those of the latest release, so that equal sources give equal pages.
set -eu
source=$1
output=$2
here=$(dirname "$0")
page=$(basename "$source" .md)
release=$(sh "$here/../changelog.sh" latest)
version=${release% *}
date=${release#* }

mkdir -p "$(dirname "$output")"
trap 'rm -f "$output.md" "$output.body" "$output.new"' EXIT
awk -v name="${page%.*}" -v section="${page##*.}" -f "$here/prepare.awk" "$source" >"$output.md"
"${LOWDOWN:-lowdown}" -tman --out-no-smarty --parse-no-autolink --parse-no-deflists \
	--parse-no-intraemph --parse-no-metadata --parse-no-super -o "$output.body" "$output.md"
awk -v name="${page%.*}" -v section="${page##*.}" -v version="$version" -v date="$date" \
	-f "$here/layout.awk" "$output.body" >"$output.new"
mv "$output.new" "$output"
