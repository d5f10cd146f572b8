#!/bin/sh
# run.sh fails a test that passes by itself although a sanitizer found a fault. $SPOOL has the
# faults of planted.cc.
# shellcheck source=../cli/common.sh
. "$(dirname "$0")/../cli/common.sh"
runner=$(dirname "$script")/run.sh

cat >killed_broker <<'SH'
mkfifo address.$$
spool serve --listen 127.0.0.1:0 --print-address >address.$$ 2>/dev/null &
read -r _ <address.$$
kill -9 $!
wait $!
[ $? -eq 137 ]
SH
echo '! spool consume missing 2>/dev/null' >failing_command

# caught TEST FAULT TEXT
caught() {
	run sh "$runner" sh "$1"
	expect_status 0
	run env SPOOL_PLANTED="$2" sh "$runner" sh "$1"
	expect_status 1
	grep -q "$3" out || fail "no report of $2"
	grep -q 'planted\.cc:[0-9]' out || fail "the report of $2 names no line"
}
if [ "$SPOOL_SANITIZE" = thread ]; then
	caught killed_broker race 'ThreadSanitizer: data race'
else
	caught failing_command heap-overflow 'AddressSanitizer: heap-buffer-overflow'
	caught failing_command integer-overflow 'AddressSanitizer: \(ILL\|TRAP\)'

	# The compiler heeds the last of -fsanitize and -fno-sanitize.
	commands() {
		grep "\"command\".* -o [a-z_/]*CMakeFiles/$1_\\(hot\\|cold\\)\\.dir/" "$(dirname "$SPOOL")/compile_commands.json"
	}
	commands spool_broker | grep -q -e '-fsanitize=.*-fno-sanitize=null' || fail 'the broker has all checks'
	for target in libspool spool_network spool_format spool_consume; do
		commands $target | grep -v -e '-fno-sanitize=null' | grep -q -e '-fsanitize=address,undefined' ||
			fail "$target lacks checks"
	done
fi

# A race is ignored only if libcrypto makes both accesses and one is memcmp.
# report FUNCTION MODULE: the status for a race of memcpy in libcrypto with that call.
report() {
	cat >report <<-END
		==================
		WARNING: ThreadSanitizer: data race (pid=1)
		  Read of size 4 at 0x7b10 by thread T1:
		    #0 $1 interceptors.inc:1 (libtsan.so.2+0x1)
		    #1 $1 interceptors.inc:2 (libtsan.so.2+0x2)
		    #2 <null> <null> ($2+0x1)

		  Previous write of size 4 at 0x7b10 by main thread:
		    #0 memcpy interceptors.inc:1 (libtsan.so.2+0x1)
		    #1 <null> <null> (libcrypto.so.3+0x1)
		==================
		ThreadSanitizer: reported 1 warnings
	END
	# shellcheck disable=SC2016  # the inner shell expands it
	run sh "$runner" sh -c 'cp report "${TSAN_OPTIONS##*log_path=}.1"'
	echo "$status"
}
expect_eq '0 1 1' "$(report memcmp libcrypto.so.3) $(report memcmp spool) $(report memcpy libcrypto.so.3)"
