# Sourced first by every script here. Gives a test
#   $T       a fresh directory, the working directory, removed at the end whatever happens
#   $D       $T/log, an empty directory that spool uses by default (SPOOL_DIR)
#   spool    the program under test, from $SPOOL, in PATH
#   $script  the path of the script itself
# and the helpers below. A script fails at the first command that fails (set -e), a skipped test
# says why. Nothing of the caller's home or settings is seen.
# shellcheck shell=sh
set -eu

: "${SPOOL:?the path of the program to test}"
case $SPOOL in
/*) ;;
*) SPOOL=$PWD/$SPOOL ;;
esac
[ -x "$SPOOL" ] || {
	echo "FAIL: cannot run $SPOOL"
	exit 1
}

# shellcheck disable=SC2034  # for the scripts
case $0 in
/*) script=$0 ;;
*) script=$PWD/$0 ;;
esac
T=$(mktemp -d "${TMPDIR:-/tmp}/spool-test.XXXXXX")
D=$T/log
pids=
status=0
pid=
mounted=

cleanup() {
	code=$?
	trap - EXIT HUP INT TERM
	set +e
	for child in $pids; do
		kill -9 "$child" 2>/dev/null
		wait "$child" 2>/dev/null
	done
	if [ "$code" -ne 0 ] && [ "$code" -ne 77 ]; then
		show
	fi
	cd /
	if [ -n "$mounted" ]; then
		umount -l "$mounted"
	fi
	chmod -R u+rwX "$T" 2>/dev/null
	# A compaction in the background may still be writing there; it ends when its folder is gone.
	for _ in 1 2 3 4 5 6 7 8 9 10; do
		rm -rf "$T" 2>/dev/null && break
		sleep 0.2
	done
	rm -rf "$T"
	exit "$code"
}
trap cleanup EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 143' TERM

mkdir "$D" "$T/bin" "$T/home"
ln -s "$SPOOL" "$T/bin/spool"
cd "$T"
PATH=$T/bin:$PATH
HOME=$T/home
SPOOL_DIR=$D
TZ=UTC
LC_ALL=C.UTF-8
export PATH HOME SPOOL_DIR TZ LC_ALL SPOOL D T
unset SPOOL_BOOTSTRAP_SERVER SPOOL_CONFIG SPOOL_PROFILE SPOOL_ANY_FS XDG_STATE_HOME XDG_CONFIG_HOME NO_COLOR
umask 022
: >out
: >err

# show: what the last `run` printed, for the reader of a failure.
show() {
	for file in out err; do
		if [ -s "$T/$file" ]; then
			echo "--- $file of the last run"
			head -c 2000 "$T/$file"
		fi
	done
}
fail() {
	echo "FAIL: $*"
	exit 1
}
skip() {
	echo "SKIP: $*"
	exit 77
}
# need TOOL..: skips without it; in continuous integration, which installs all, it fails.
need() {
	for tool in "$@"; do
		command -v "$tool" >/dev/null && continue
		[ -z "${CI-}" ] || fail "$tool is not installed; tests/setup.sh tests installs it"
		skip "$tool is not installed"
	done
}
need_root() {
	[ "$(id -u)" -eq 0 ] || skip "needs root: $*"
}
# own_mounts WHY: begins the script anew in a mount namespace of its own, so that what it mounts is
# gone with the process.
own_mounts() {
	need_root "$@"
	need unshare mount
	[ "${SPOOL_TEST_UNSHARED-}" != 1 ] || return 0
	unshare --mount true 2>"$T/why" || skip "no mount namespace: $(cat "$T/why")"
	status=0
	SPOOL_TEST_UNSHARED=1 unshare --mount --propagation private sh "$script" || status=$?
	exit "$status"
}
# sanitized: true under a sanitizer, which is several times slower.
sanitized() {
	[ -n "${SPOOL_SANITIZE-}" ]
}

# run CMD..: stdout to `out`, stderr to `err`, exit status to $status. stdin is passed on.
run() {
	status=0
	"$@" >"$T/out" 2>"$T/err" || status=$?
}
expect_status() {
	[ "$status" -eq "$1" ] || fail "status $status instead of $1"
}
# expect_eq WANT GOT [WHAT]
expect_eq() {
	[ "$1" = "$2" ] || fail "${3:-value}: wanted '$1', got '$2'"
}
# expect_file FILE 'TEXT': exactly these bytes; escapes as in printf %b.
expect_file() {
	printf %b "$2" >"$T/.want"
	if ! cmp -s "$T/.want" "$1"; then
		diff -a "$T/.want" "$1" || true
		fail "$1 differs from what is wanted (<)"
	fi
}
expect_out() {
	expect_file "$T/out" "$1"
}
expect_err() {
	expect_file "$T/err" "$1"
}
# expect_err_has 'TEXT'..: each in the stderr of the last run, upper or lower case.
expect_err_has() {
	for text in "$@"; do
		grep -qiF -e "$text" "$T/err" || fail "stderr lacks '$text'"
	done
}
# expect_ok: status 0, nothing on stderr.
expect_ok() {
	expect_status 0
	expect_err ''
}
# expect_plan: status 0, and nothing on stderr but the report of a deletion or a shorter retention.
expect_plan() {
	expect_status 0
	! grep -vE ' ((would|would then|will) delete|deleted) [0-9]+ record|: (this shortens|retention applies) |^hint: ' "$T/err" ||
		fail 'unexpected messages'
}
# allow_torn_batches FILE: removes the warnings about batches that a killed writer left incomplete.
allow_torn_batches() {
	python3 "${script%/tests/*}/tests/support/diagnostics.py" "$1"
}
# records TOPIC: how many there are.
records() {
	spool consume "$1" -F 'r\n' | wc -l
}

now_ms() {
	date +%s%3N
}
# start CMD..: runs it in the background with the caller's stdin; its process id is $pid. It is killed
# at the end of the test. CMD must be a program, so that $pid is the program's own.
start() {
	exec 9<&0
	"$@" <&9 9<&- &
	pid=$!
	exec 9<&-
	pids="$pids $pid"
}
need_librdkafka() {
	ldconfig -p | grep -q 'librdkafka\.so\.1' || skip 'librdkafka1 is not installed'
}
# reserve_port: makes serve_cluster use a port that no other test can take while the server is down.
reserve_port() {
	start env PYTHONPATH="${script%/*}/../../support" python3 -B -c 'import ports, signal
print(*ports.free_ports(1), flush=True)
signal.pause()' >"$T/.port"
	eventually 30 lines "$T/.port" 1
	read -r reserved_port <"$T/.port"
}
# serve_cluster DIR: starts a server of it, $server, that `-b "$b"` reaches. No directory is used by
# default any more.
serve_cluster() {
	unset SPOOL_DIR
	start spool serve -d "$1" --listen "127.0.0.1:${reserved_port-0}" --print-address >address
	# shellcheck disable=SC2034  # for the scripts
	server=$pid
	eventually 30 grep -q BROKERS address
	read -r b <address
	b=${b#BROKERS=}
}
# running PID: it exists and has not ended (a zombie has).
running() {
	case $(sed 's/.*) //' "/proc/$1/stat" 2>/dev/null) in
	'' | Z*) return 1 ;;
	esac
}
gone() {
	! running "$1"
}
# freeze PID: sends SIGSTOP and waits until every thread has stopped.
freeze() {
	kill -STOP "$1"
	eventually 30 threads_in_state "$1" T
}
threads_in_state() {
	[ "$(sed 's/.*) //; s/ .*//' "/proc/$1"/task/*/stat | sort -u)" = "$2" ]
}
# idle PID: spool has started and all its threads wait for an event, not for a CPU or the disk.
idle() {
	for _ in 1 2 3; do
		[ "$(cat "/proc/$1/comm")" = spool ] || return 1
		threads_in_state "$1" S || return 1
		sleep 0.02
	done
}
# unread FD BYTES: the pipe holds exactly that many bytes.
unread() {
	python3 -c 'import fcntl, struct, sys, termios
sys.exit(struct.unpack("i", fcntl.ioctl(0, termios.FIONREAD, bytes(4)))[0] != int(sys.argv[1]))' "$2" <&"$1"
}
# eventually SECONDS CMD..: until CMD succeeds.
eventually() {
	# The limit only guards against hangs, so leave room for a loaded machine.
	eventually_end=$(($(now_ms) + ($1 < 30 ? 30 : $1) * 1000))
	shift
	until "$@"; do
		[ "$(now_ms)" -lt "$eventually_end" ] || fail "not within the time limit: $*"
		sleep 0.01
	done
}
# finish PID SECONDS: its exit status to $status; fails when it has not ended by then.
finish() {
	eventually "$2" gone "$1"
	status=0
	wait "$1" || status=$?
	kept=
	for child in $pids; do
		[ "$child" = "$1" ] || kept="$kept $child"
	done
	pids=$kept
}
# noise N: prints N bytes that do not compress, the same in each run.
noise() {
	python3 -c 'import random, sys; sys.stdout.buffer.write(random.Random(1).randbytes(int(sys.argv[1])))' "$1"
}
# lines FILE N: it has exactly N lines.
lines() {
	[ "$(wc -l <"$1")" -eq "$2" ]
}

# Makes $T/bin/program, which other users can run. The archive's program needs its ../lib.
share_program() {
	cp "$SPOOL" "$T/bin/program"
	chmod 755 "$T" "$T/bin/program"
	[ -z "${SPOOL_ARCHIVE:-}" ] || ln -s "$SPOOL_ARCHIVE/lib" "$T/lib"
}
