#!/bin/sh
# Usage: ci.sh [STEP...]
# Installs what the steps need, builds, and runs them:
#   quick         the tests that are not labelled `slow`, on the build of quickstart.sh (the default)
#   slow          the other tests of that build
#   all           both
#   seeds         the randomized tests with a new seed, or with $SPOOL_SEED
#   lint          the linters
#   asan          all tests under ASan and UBSan
#   asan-sample   of those, the unit, fuzz and simulator tests, and the ones labelled `sample`
#   tsan          the tests labelled `threads` under TSan
#   fuzz          each fuzz target under libFuzzer, ASan and UBSan, for one or three minutes
#   coverage      the tests, and how much of each folder they reach
#   kafka         tests/kafka, against Apache Kafka from Maven, MIT's KDC and franz-go's kfake,
#                 and with KafkaJS and kafka-python
#   kafka-sample  of those, the ones labelled `sample`
#   optional      a rolling upgrade from the previous release, Apicurio Registry and SeaweedFS;
#                 optional.sh installs each program that its variable does not name
#   archive       the command-line tests, on the program that .packaging/archive.sh has built
# Stops at a failed build, but not at a failed test. The summary is also in build/summary.txt.
set -eu
cd "$(dirname "$0")/.."
[ $# -gt 0 ] || set -- quick
groups=tests
for step; do
	case $step in
	quick | slow | all | seeds | tsan | archive) ;;
	lint) groups="$groups lint" ;;
	asan | asan-sample | fuzz | coverage) groups="$groups sanitizers" ;;
	kafka) groups="$groups kafka kerberos node" ;;
	kafka-sample | optional) groups="$groups kafka" ;;
	*)
		echo "ci.sh: unknown step '$step'; use quick, slow, all, seeds, lint, asan, asan-sample, tsan," \
			"fuzz, coverage, kafka, kafka-sample, optional or archive" >&2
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
	cmake --preset "$1" -DSPOOL_REQUIRE_ALL=ON && cmake --build --preset "$1" -j "$cores" --target "$2"
}
# run PRESET TARGET JOBS [CTEST-OPTION...]: the present step.
run() {
	preset=$1
	phase "$step build" build "$preset" "$2"
	jobs=$3
	shift 3
	phase "$step tests" ctest --preset "$preset" -j "$jobs" --no-tests=error --output-log "$work/$step" "$@" ||
		status=1
}
build_kfake() {
	command -v go >/dev/null || return 0
	export SPOOL_KFAKE="$PWD/build/kfake"
	phase "$step kfake" go build -C tests/kafka/kfake -buildvcs=false -o "$SPOOL_KFAKE"
}
run_coverage() {
	phase "$step program" build coverage spool
	rm -rf build/coverage/profiles
	# Some tests run the program as another user, who must be able to write its counters.
	(umask 0 && build/coverage/spool --version)
	run coverage all $((cores * 4)) -LE kafka -E '^sanitizers\.'
	python3 tests/sanitizers/coverage.py build/coverage >"$work/folders"
}
run_archive() {
	top=$work/unpacked
	mkdir "$top"
	chmod 755 "$work" "$top" # some tests run the program as another user
	tar -xf build/dist/spool-*-linux-"$(uname -m)".tar.gz -C "$top" --strip-components=1
	# The tests expect these two beside the program, as in a build folder.
	ln -s ../lib/libspool.so "$top/bin"
	cc tests/api/consume.c -I "$top/include" -L "$top/lib" -lspool -Wl,-rpath,"$top/lib" \
		-o "$top/bin/spool_library_consume"
	cmake --preset shipped -DSPOOL_ARCHIVE="$top"
	run shipped golden $((cores * 4)) -L '^cli$'
}
# provide VARIABLE PROGRAM: if PROGRAM cannot be installed, the step fails and the other tests run.
provide() {
	[ -z "$(printenv "$1")" ] || return 0
	# shellcheck disable=SC2016  # the inner shell expands them
	if phase "$step $2" sh -c 'sh tests/optional.sh "$1" >"$2"' sh "$2" "$work/path"; then
		export "$1=$(cat "$work/path")"
	else
		status=1
	fi
}
# run_kafka [CTEST-OPTION...]
run_kafka() {
	phase "$step download" sh tests/kafka/launcher/fetch
	export SPOOL_KAFKA="$PWD/tests/kafka/launcher/run-class"
	run release all $((cores + 1)) -L kafka "$@"
}

# shellcheck disable=SC2086  # a list of words
phase set-up sh tests/setup.sh $groups
# Most tests wait for timers or other processes, and for less of their time under a sanitizer.
for step; do
	case $step in
	quick) run release all $((cores * 4)) -LE 'lint|kafka|slow' ;;
	slow) run release all $((cores * 4)) -L slow -LE kafka ;;
	all) run release all $((cores * 4)) -LE 'lint|kafka' ;;
	seeds)
		given=${SPOOL_SEED:-}
		export SPOOL_SEED="${given:-$(shuf -i 2-1000000 -n 1)}"
		echo "== seeds: to repeat, run SPOOL_SEED=$SPOOL_SEED sh tests/ci.sh seeds" | tee "$work/seed"
		run release all $((cores * 4)) -L 'seeded|fault' -LE kafka
		[ -n "$given" ] || unset SPOOL_SEED
		;;
	lint) run release spool "$cores" -L lint ;;
	asan | tsan) run "$step" all $((cores * 3)) -LE kafka ;;
	asan-sample) run asan all $((cores * 3)) -L 'unit|fault|fuzz|sim|sample' -LE kafka ;;
	fuzz) run fuzz spool_libfuzzer "$cores" -L libfuzzer ;;
	coverage) run_coverage ;;
	archive) run_archive ;;
	optional)
		provide SPOOL_OLD old
		provide SPOOL_TEST_REGISTRY_JAR registry
		provide SPOOL_SEAWEEDFS seaweedfs
		run release spool "$cores" -R '^cli\.(replicas_upgrade|registry_real|tier_seaweedfs)$'
		;;
	kafka)
		build_kfake
		export SPOOL_STOCK_CLIENTS="$PWD/build/stock-clients"
		phase "$step clients" sh tests/kafka/stock_clients/install.sh "$SPOOL_STOCK_CLIENTS"
		run_kafka
		;;
	kafka-sample)
		export SPOOL_SEEDS=1-40
		run_kafka -L sample
		unset SPOOL_SEEDS
		;;
	esac
done

{
	for step; do
		[ "$step" != seeds ] || cat "$work/seed"
		[ "$step" != coverage ] || cat "$work/folders"
		echo "== $step: slowest tests"
		sed -n 's/.* Test *#[0-9]*: \([^ ]*\) .* \([0-9]*\)\.[0-9]* sec$/\2 \1/p' "$work/$step" |
			sort -rn | awk 'NR <= 10 { printf "%6d s  %s\n", $1, $2 }'
		sed -n '/tests passed/p; /^The following tests/,$p' "$work/$step"
	done
	echo "== phases"
	cat "$work/phases"
	for step; do
		echo "== $step: the end of each failed test's output"
		awk '/ Test +#[0-9]+: / || /^ +Start +[0-9]+: / || /tests passed/ {
				for (i = n > 25 ? n - 25 : 0; i < n; i++) print lines[i]
				n = 0
				failed = /\*\*\*(Failed|Timeout|Exception)/
				if (failed) print
				next
			}
			failed { lines[n++] = substr($0, 1, 300) }' "$work/$step" >"$work/failures"
		[ -s "$work/failures" ] || echo "none failed"
		cat "$work/failures"
	done
} | tee build/summary.txt
exit "$status"
