#!/bin/sh
# With SPOOL_STATIC_LIBS, a plain command loads no C++ library, and those loaded later work beside
# the program's own.
# shellcheck source=cli/common.sh
. "$(dirname "$0")/cli/common.sh"
need cc

for command in 'produce plain --value one' 'consume plain -n 1' 'consume plain -g group -J'; do
	# shellcheck disable=SC2086  # several words
	run env LD_DEBUG=files spool $command
	expect_status 0
	grep -q 'file=libc\.so' err || fail 'the loader lists no libraries'
	! grep -E 'file=lib(stdc|gcc|fmt|simdjson|snappy|expat)' err || fail "$command loads these"
done

echo 'syntax = "proto3"; message U { double n = 1; repeated string s = 2; }' >u.proto
run env LD_DEBUG=files spool produce users --value '{"n":1.5}' --value-schema u.proto:U
expect_status 0
simdjson=$(grep -o 'libsimdjson\.so[.0-9]*' err | head -n 1)
expect_eq '{"n":1.5,"s":[]}' "$(spool consume users --value-schema u.proto:U)"
# The module throws and catches an exception.
run spool produce users --value '{"s":[2.5]}' --value-schema u.proto:U
expect_status 5
grep -q 'found 2\.5' err || fail 'no cause'

# An exception from the shared C++ library reaches the program's handler.
cat >refuse.c <<'END'
#define _GNU_SOURCE
#include <dlfcn.h>
#include <string.h>
void* __libc_malloc(size_t);
void* malloc(size_t size) {
  Dl_info caller;
  int refused = size > 500000 && dladdr(__builtin_return_address(0), &caller) &&
                strstr(caller.dli_fname, "libstdc++");
  return refused ? NULL : __libc_malloc(size);
}
END
cc -shared -fPIC -o refuse.so refuse.c -ldl
printf '{"s":["%0600000d"]}\n' 0 | spool produce users --value-schema u.proto:U
run env LD_PRELOAD="$T/refuse.so" spool consume users --value-schema u.proto:U
expect_status 1
grep -q 'out of memory' err || fail 'no cause'

# An empty file hides simdjson. That is an error, and does not make the record look invalid.
[ -n "$simdjson" ] || exit 0
mkdir hidden
: >"hidden/$simdjson"
echo '"long"' >n.avsc
run env LD_LIBRARY_PATH="$T/hidden" spool produce numbers --value 7 --value-schema n.avsc
expect_status 1
grep -q 'cannot load simdjson' err || fail 'no cause'
