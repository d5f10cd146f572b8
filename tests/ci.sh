#!/bin/sh
# Usage: ci.sh [PRESET...]
# Installs the test tools, then builds and tests each preset: release (the default) with the linters,
# asan, or tsan with the tests labelled `threads`. Stops at a failed build, but not at a failed test.
# The summary at the end is also in build/summary.txt.
set -eu
cd "$(dirname "$0")/.."
[ $# -gt 0 ] || set -- release
for preset; do
	case $preset in
	release | asan | tsan) ;;
	*)
		echo "ci.sh: unknown preset '$preset'; use release, asan or tsan" >&2
		exit 2
		;;
	esac
done

cores=$(nproc)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
status=0

# phase NAME COMMAND...
phase() {
	name=$1
	shift
	echo "== $name"
	started=$(date +%s)
	result=0
	"$@" || result=$?
	printf '%6d s  %s\n' $(($(date +%s) - started)) "$name" >>"$work/phases"
	return "$result"
}
# shellcheck disable=SC2317  # called through phase
build() {
	cmake --preset "$1" && cmake --build --preset "$1" -j "$cores"
}

phase set-up sh tests/setup.sh tests
for preset; do
	phase "$preset build" build "$preset"
	# Most tests wait for timers or other processes, and for less of their time under a sanitizer.
	jobs=$((cores * 3))
	[ "$preset" != release ] || jobs=$((cores * 4))
	phase "$preset tests" ctest --preset "$preset" -j "$jobs" --output-log "$work/$preset" || status=1
done

{
	for preset; do
		echo "== $preset: slowest tests"
		sed -n 's/.* Test *#[0-9]*: \([^ ]*\) .* \([0-9]*\)\.[0-9]* sec$/\2 \1/p' "$work/$preset" |
			sort -rn | awk 'NR <= 10 { printf "%6d s  %s\n", $1, $2 }'
		sed -n '/tests passed/p; /^The following tests/,$p' "$work/$preset"
	done
	echo "== phases"
	cat "$work/phases"
	for preset; do
		echo "== $preset: the end of each failed test's output"
		awk '/ Test +#[0-9]+: / || /^ +Start +[0-9]+: / || /tests passed/ {
				for (i = n > 25 ? n - 25 : 0; i < n; i++) print lines[i]
				n = 0
				failed = /\*\*\*(Failed|Timeout|Exception)/
				if (failed) print
				next
			}
			failed { lines[n++] = substr($0, 1, 300) }' "$work/$preset" >"$work/failures"
		[ -s "$work/failures" ] || echo "none failed"
		cat "$work/failures"
	done
} | tee build/summary.txt
exit "$status"
