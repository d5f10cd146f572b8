#!/bin/bash
# What the scripts that run inside the guest share.
set -Eeuo pipefail
trap 'echo "FAIL: $0:$LINENO: $BASH_COMMAND" >&2' ERR

fail() {
	echo "FAIL: $*" >&2
	exit 1
}

# They format disks and change users and services.
[[ $0 == /payload/guest/* ]] || fail 'this script runs only in the guest of tests/platforms/guest.sh'

# expect_eq WANTED GOT WHAT
expect_eq() {
	[ "$1" = "$2" ] || fail "$3: wanted '$1', got '$2'"
}

# prints TEXT COMMAND...: whether the command's output contains TEXT.
prints() {
	[[ $("${@:2}" 2>&1 || true) == *"$1"* ]]
}

# eventually COMMAND...
eventually() {
	local deadline=$((SECONDS + 120))
	until "$@"; do
		[ "$SECONDS" -lt "$deadline" ] || fail "not in time: $*"
		sleep 0.5
	done
}
