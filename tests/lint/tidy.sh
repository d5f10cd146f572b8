#!/bin/sh
# clang-tidy with .clang-tidy over the sources and tests that are not exempt, or over the given files.
# Headers take most of the time, so the files of one unity file of the build are checked as one
# translation unit, and so are all unit tests.
set -eu
. tests/lint/common.sh
need clang-tidy-22
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT
cmake -S . -B "$build" -DCMAKE_BUILD_TYPE=Release -DCMAKE_UNITY_BUILD=ON -DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON >/dev/null
# Each line has a unity file and a source that it includes.
grep -r --include='unity_*.cxx' "^#include \"$PWD/" "$build" | sed "s,:#include \"$PWD/, ,; s,\"\$,," | sort >"$build/batches"
cmake -S . -B "$build" -DCMAKE_UNITY_BUILD=OFF >/dev/null
salt=$({
	cat .clang-tidy
	sed -n "s,$build,,g; s,$PWD,,g; s/^ *\"command\"\(.*\) -o .*/\1/p" "$build/compile_commands.json" | sort -u
} | salt)
export build
# The compile commands are GCC's, and clang lacks some of its warnings and parameters.
# Findings go to stdout; stderr only counts the warnings that are not shown.
# shellcheck disable=SC2016  # the inner shell expands them
check='first=$1
	shift
	for file; do
		set -- "$@" "--extra-arg=-include$PWD/$file"
		shift
	done
	exec clang-tidy-22 --quiet -p "$build" --extra-arg=-Wno-unknown-warning-option \
		--extra-arg=-Wno-unused-command-line-argument "$first" "$@" 2>/dev/null'
if [ $# -eq 0 ]; then
	new_files '*.cc' '*.c'
else
	printf '%s\n' "$@"
fi | awk -v batches="$build/batches" 'BEGIN { while ((getline < batches) > 0) batch[$2] = $1 } {
	unit = $0 ~ /^tests\/unit\// ? "tests/unit" : $0 in batch ? batch[$0] : $0
	line[unit] = line[unit] " " $0
} END { for (unit in line) print line[unit] }' |
	python3 tests/lint/cached.py "$salt" sh -c "$check" sh
