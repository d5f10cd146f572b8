#!/bin/sh
# With a libprotobuf that is too new, CMake configures and says what is left out. $SPOOL is such a
# build: it says the same when Protobuf is asked for, and Avro works.
source=$(cd "$(dirname "$0")/.." && pwd)
# shellcheck source=cli/common.sh
. "$source/tests/cli/common.sh"

mkdir pc
printf 'Name: protobuf\nDescription: too new\nVersion: 3.22.0\n' >pc/protobuf.pc
run env PKG_CONFIG_PATH="$T/pc" cmake -S "$source" -B build -G Ninja -DBUILD_TESTING=OFF
expect_status 0
tr -s ' \n' ' ' <err | grep -q 'spool is built without Protobuf schemas' || fail "no warning: $(cat err)"
! grep -q 'libspool_protobuf\.so' build/build.ninja || fail 'the module is still built'

echo 'syntax = "proto3"; message U { int32 id = 1; }' >u.proto
run spool produce users --value '{"id":7}' --value-schema u.proto:U
expect_status 1
grep -q 'built without Protobuf schemas' err || fail "no reason: $(cat err)"
spool --version -v | grep -qx 'libprotobuf missing' || fail '--version -v names a libprotobuf'

echo '{"type":"record","name":"U","fields":[{"name":"id","type":"long"}]}' >u.avsc
spool produce users --value '{"id":7}' --value-schema u.avsc
expect_eq '{"id":7}' "$(spool consume users --value-schema u.avsc)"
