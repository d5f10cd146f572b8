#!/bin/sh
# clang-tidy with .clang-tidy over the sources and tests that are not exempt, or over the given files.
# Headers take most of the time, so the C++ files of a folder are checked as one translation unit,
# and so are all unit tests.
set -eu
. tests/lint/common.sh
need clang-tidy-22
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT
cmake -S . -B "$build" -DCMAKE_BUILD_TYPE=Release -DCMAKE_UNITY_BUILD=OFF -DCMAKE_DISABLE_PRECOMPILE_HEADERS=ON >/dev/null
salt=$({
	cat .clang-tidy
	sed -n "s,$build,,g; s,$PWD,,g; s/^ *\"command\"\(.*\) -o .*/\1/p" "$build/compile_commands.json" | sort -u
} | salt)
export build
# The compile commands are GCC's, and clang lacks some of its warnings.
# Findings go to stdout; stderr only counts the warnings that are not shown.
# shellcheck disable=SC2016  # the inner shell expands them
check='first=$1
	shift
	for file; do
		set -- "$@" "--extra-arg=-include$PWD/$file"
		shift
	done
	exec clang-tidy-22 --quiet -p "$build" --extra-arg=-Wno-unknown-warning-option \
		"$first" "$@" 2>/dev/null'
if [ $# -eq 0 ]; then
	new_files '*.cc' '*.c'
else
	printf '%s\n' "$@"
fi | awk '{
	unit = $0
	sub(/[^\/]*\.cc$/, "", unit)
	sub(/^tests\/unit\/.*/, "tests/unit/", unit)
	line[unit] = line[unit] " " $0
} END { for (unit in line) print line[unit] }' |
	python3 tests/lint/cached.py "$salt" sh -c "$check" sh
