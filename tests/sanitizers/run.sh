#!/bin/sh
# Usage: run.sh COMMAND [ARG...]
# Runs a test of a sanitizer build, and fails if any of its processes wrote a report. Reports go to
# files, because tests kill brokers, discard stderr and expect commands to fail.
set -u
reports=$(mktemp -d)
trap 'rm -rf "$reports"' EXIT
chmod 1777 "$reports" # some tests change their user
log=log_path=$reports/report
# The default fake stacks, which detect a use after return, cause a quarter of a short command's page
# faults. Smaller ones reuse a frame sooner.
ASAN_OPTIONS="max_uar_stack_size_log=16:${ASAN_OPTIONS-}"
# UBSan traps, by SIGILL on x86 and SIGTRAP on Arm, and ASan prints the stack.
export ASAN_OPTIONS="handle_sigill=1:handle_sigtrap=1:detect_stack_use_after_return=1:${ASAN_OPTIONS-}:$log"
# A command may exit while one of its threads is blocked on a disk or a pipe. The exit status stays
# the program's, so that the exception below does not fail a test.
export TSAN_OPTIONS="report_thread_leaks=0:exitcode=0:${TSAN_OPTIONS-}:$log"

"$@"
status=$?

# LeakSanitizer's helper outlives a process that is killed during the leak check, and says so. Its
# probe of ptrace sometimes warns too. A leak check that cannot run reports a fatal error instead.
find "$reports" -type f -exec sed -i -E \
	-e '/^==[0-9]+==(Unable to get registers from thread|Running thread .* was not suspended)/d' \
	-e '/^==[0-9]+==(WARNING: ptrace appears to be blocked|Child exited with signal)/d' {} +

# One exception. Since 3.4, OpenSSL's hash table publishes keys with atomics that TSan cannot see in
# an uninstrumented library (OpenSSL issue 26647). That shows as a race in which libcrypto itself
# makes both accesses, one of them by memcmp. TSan's wrapper of a call may have several frames.
find "$reports" -type f -exec awk '
	function finish() {
		if (text != "" && !(text ~ /ThreadSanitizer: data race/ && accesses == 2 && compares)) {
			printf "%s", text
			found = 1
		}
		text = ""
		accesses = compares = 0
	}
	FNR == 1 || /^=+$/ { finish() }
	/^=+$/ || /^ThreadSanitizer: reported [0-9]+ warnings$/ { next }
	{ text = text $0 "\n" }
	/ of size [0-9]+ at 0x[0-9a-f]+ by / { access = NR }
	NR == access + 1 { callee = $2 }
	NR == access + 2 && /\(libtsan\.so/ { access++ }
	NR == access + 2 && /\(libcrypto\.so/ {
		accesses++
		compares += callee ~ /memcmp$/
	}
	END {
		finish()
		exit found
	}' {} + || {
	echo "FAIL: a sanitizer reported the above"
	exit 1
}
exit "$status"
