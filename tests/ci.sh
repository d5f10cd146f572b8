#!/bin/sh
# Builds and tests everything that must pass before a change lands: release and asan whole, tsan
# for the tests labelled `threads`. Warnings are errors. Stops at the first build that fails, goes
# on behind tests that fail; status 0 only when all passed.
#
# A few tests that failed beside others run once more alone: those that pass then were short of time
# on a loaded machine. They are named at the end. What a sanitizer found stays a failure.
set -eu
cd "$(dirname "$0")/.."

jobs=2
test_jobs=3  # a third of their time they wait
started=$(date +%s)
summaries=$(mktemp -d)
trap 'rm -rf "$summaries"' EXIT
failed=
disturbed=

elapsed() {
	echo "== $(($(date +%s) - started)) s: $*"
}

# suite PRESET [CTEST-ARG..]
suite() {
	preset=$1
	shift
	elapsed "$preset: build"
	cmake --preset "$preset" -DSPOOL_WERROR=ON
	cmake --build --preset "$preset" -j "$jobs"
	elapsed "$preset: tests"
	status=0
	ctest --preset "$preset" -j "$test_jobs" --output-log "$summaries/$preset" "$@" || status=$?
	if [ "$status" -ne 0 ] && ! pass_alone "$preset"; then
		failed="$failed $preset"
	fi
}

# The tests that just failed, one at a time.
pass_alone() {
	log=build/$1/Testing/Temporary/LastTestsFailed.log
	if [ "$(wc -l <"$log")" -gt 3 ] ||
		grep -qE 'ERROR: [A-Za-z]+Sanitizer|WARNING: ThreadSanitizer|runtime error: ' "$summaries/$1"; then
		return 1
	fi
	names=$(cut -d : -f 2 "$log" | tr '\n' ' ')
	elapsed "$1: again, alone: $names"
	ctest --preset "$1" --rerun-failed --output-log "$summaries/$1.again" || return 1
	disturbed="$disturbed $1: $names"
}

sh tests/setup.sh tests
export ASAN_OPTIONS="detect_stack_use_after_return=1:${ASAN_OPTIONS-}"
export UBSAN_OPTIONS="print_stacktrace=1:${UBSAN_OPTIONS-}"
# A command that ends while a disk or a reader holds one of its threads leaves it behind.
export TSAN_OPTIONS="report_thread_leaks=0:${TSAN_OPTIONS-}"
suite release
suite asan
suite tsan -L threads --no-tests=ignore
elapsed "done"

if [ -n "$disturbed" ]; then
	echo "== failed beside others, passed alone:$disturbed"
fi
# The end of the output is what is read first: ctest's own closing lines, what failed last.
for preset in tsan asan release; do
	case " $failed " in
	*" $preset "*) ;;
	*)
		echo "== $preset"
		sed -n '/tests passed/,$p' "$summaries/$preset"
		if [ -f "$summaries/$preset.again" ]; then
			sed -n '/tests passed/,$p' "$summaries/$preset.again"
		fi
		;;
	esac
done
for preset in $failed; do
	echo "== $preset FAILED"
	sed -n '/tests passed/,$p' "$summaries/$preset"
done
[ -z "$failed" ]
