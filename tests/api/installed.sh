#!/bin/sh
# The examples of libspool(3) against a copy installed from the build in the working directory.
# With `fetch`, the library is built alone through FetchContent instead, from the checkout's HEAD.
set -eu
source=$(cd "$(dirname "$0")/../.." && pwd)
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT
fail() {
	echo "FAIL: $*"
	exit 1
}
# prints EXPECTED COMMAND..: the lines of its output, joined by spaces.
prints() {
	expected=$1
	shift
	"$@" >"$out/printed"
	[ "$(paste -s -d ' ' "$out/printed")" = "$expected" ] || fail "$* printed: $(cat "$out/printed")"
}
# cmake_app LINES [CMAKE-ARG..]: builds app/build/jobs in a project that finds the library by LINES.
cmake_app() {
	mkdir app
	printf '%s\n' 'cmake_minimum_required(VERSION 4.4)' 'project(app C)' "$1" \
		'add_executable(jobs ../jobs.c)' 'target_link_libraries(jobs spool::spool)' >app/CMakeLists.txt
	shift
	cmake -S app -B app/build -G Ninja "$@"
	cmake --build app/build -j 2
}

[ "${1-}" = fetch ] || cmake --install . --prefix "$out/prefix" >/dev/null
cd "$out"
awk '/^<!-- file / { file = $3; getline; getline; next }
	/^```/ { file = "" }
	file { print >file }' "$source/man/libspool.3.md"

if [ "${1-}" = fetch ]; then
	cmake_app "include(FetchContent)
		FetchContent_Declare(spool GIT_REPOSITORY file://$source GIT_TAG $(git -C "$source" rev-parse HEAD))
		FetchContent_MakeAvailable(spool)" -DCMAKE_UNITY_BUILD=ON -DCMAKE_UNITY_BUILD_BATCH_SIZE=12
	! grep -i raft app/build/CMakeCache.txt || fail 'the library alone looks for libraft'
	prints 'a b' app/build/jobs a b
	exit 0
fi

PKG_CONFIG_PATH=$(dirname "$(find "$out/prefix" -name spool.pc)")
lib=$(pkg-config --variable=libdir "$PKG_CONFIG_PATH/spool.pc")
PATH=$out/prefix/bin:$PATH
export PKG_CONFIG_PATH SPOOL_DIR=log
[ "spool $(pkg-config --modversion spool)" = "$(spool --version)" ] || fail 'the version in spool.pc'

# The library exports the header's functions and nothing else, and the manual lists them all.
grep -E '^[a-z]' prefix/include/spool/spool.h | grep -oE 'spool_[a-z_]+\(' | tr -d '(' | sort >declared
nm -D --defined-only "$lib/libspool.so" | awk '$2 != "A" { sub(/@.*/, "", $3); print $3 }' | sort >exported
diff declared exported || fail 'exported symbols'
grep -o '`spool_[a-z_]*()' "$source/man/libspool.3.md" | tr -d '`()' | sort -u | diff declared - ||
	fail 'libspool(3)'
readelf -d "$lib/libspool.so" | grep -q 'SONAME.*\[libspool\.so\.0\]' || fail 'the soname'
! nm -D --undefined-only "$lib/libspool.so" | grep -E ' (raft_.*|fork|posix_spawn|execv.*|exit)(@|$)' ||
	fail 'the library uses libraft or starts or ends processes'

for example in jobs service; do
	# shellcheck disable=SC2046  # lists of flags
	cc -std=c99 -Wall -Wextra -Wpedantic -Werror $example.c -o $example $(pkg-config --cflags --libs spool)
done
cmake_app 'find_package(spool 0.1 REQUIRED)' "-DCMAKE_PREFIX_PATH=$out/prefix"
export LD_LIBRARY_PATH="$lib"

prints "$(pkg-config --modversion spool)" python3 -c 'from ctypes import *
print(CFUNCTYPE(c_char_p)(("spool_version", CDLL("libspool.so.0")))().decode())'
prints 'a b' ./jobs a b
seq 4 | spool produce jobs
prints 1 spool consume jobs -g workers -c 1
prints 2 python3 take.py
prints '3 4 c' app/build/jobs c
prints '' spool consume jobs -g workers
prints 'a b 1 2 3 4 c' spool consume jobs

spool topics create 'done'
for round in 1 2 3; do
	./service &
	seq "${round}0000" "${round}9999" | spool produce jobs
	spool consume 'done' -f -c $((round * round * 3334 + 1)) --timeout 60s >/dev/null || true
	kill -9 $!
	wait $! || true
done
spool consume jobs >sent
spool consume 'done' | cmp - sent || fail 'the service'
