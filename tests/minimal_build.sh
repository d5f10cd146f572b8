#!/bin/sh
# Without the optional dependencies, CMake configures and says what is left out. $SPOOL is such a
# build: it says the same when Protobuf or a cluster is asked for, and the rest works.
source=$(cd "$(dirname "$0")/.." && pwd)
# shellcheck source=cli/common.sh
. "$source/tests/cli/common.sh"

mkdir pc
printf 'Name: protobuf\nDescription: too new\nVersion: 3.22.0\n' >pc/protobuf.pc
printf 'Name: raft\nDescription: too new\nVersion: 0.22.2\n' >pc/raft.pc
configure() {
	run env -u CMAKE_BUILD_TYPE PKG_CONFIG_PATH="$T/pc" cmake -S "$source" -B build -G Ninja \
		-DSPOOL_LOWDOWN=OFF -DCMAKE_DISABLE_FIND_PACKAGE_GTest=ON -DSPOOL_STATIC_LIBS=OFF "$@"
}
said() {
	tr -s ' \n' ' ' <err | grep -qF "$1" || fail "it does not say '$1'"
}
configure
expect_status 0
for part in 'Protobuf schemas' clusters 'man pages' 'its tests'; do
	said "spool is built without $part"
done
! grep -E 'libspool_protobuf\.so|libraft|SPOOL_RAFT' build/build.ninja || fail 'these are still used'
grep -q -e '-O2 .*libspool_hot.dir/Unity' build/compile_commands.json || fail 'not an optimized unity build'

configure -DSPOOL_REQUIRE_ALL=ON
expect_status 1
for part in 'Protobuf schemas' clusters 'man pages' 'its tests'; do
	said "SPOOL_REQUIRE_ALL asks for $part"
done
configure -DCMAKE_DISABLE_FIND_PACKAGE_fmt=ON -DCMAKE_DISABLE_FIND_PACKAGE_CLI11=ON
expect_status 1
said 'fmt>=9 (libfmt-dev) CLI11>=2 (libcli11-dev)'

echo 'syntax = "proto3"; message U { int32 id = 1; }' >u.proto
run spool produce users --value '{"id":7}' --value-schema u.proto:U
expect_status 1
grep -q 'built without Protobuf schemas' err || fail "no reason: $(cat err)"
spool --version -v | grep -qx 'libprotobuf missing' || fail '--version -v names a libprotobuf'

echo '{"type":"record","name":"U","fields":[{"name":"id","type":"long"}]}' >u.avsc
spool produce users --value '{"id":7}' --value-schema u.avsc
expect_eq '{"id":7}' "$(spool consume users --value-schema u.avsc)"

spool --version -v | grep -qx 'libraft missing' || fail '--version -v names a libraft'
serve='serve --listen 127.0.0.1:0 --stdin-eof-exits'
node='--node-id 1 --peers 1@127.0.0.1:1 --peer-listen 127.0.0.1:0'
# shellcheck disable=SC2086  # lists of words
start "$SPOOL_FULL" serve -d node --listen 127.0.0.1:0 --print-address $node >address
eventually 60 grep -q BROKERS address
kill "$pid"
wait "$pid"
cp -a node before
for options in '-d node' "-d node $node" "-d new $node"; do
	# shellcheck disable=SC2086
	run spool $serve $options </dev/null
	expect_status 1
	said 'built without libraft'
done
diff -r before node || fail "the node's directory was changed"
[ ! -e new ] || fail 'a directory was created'
# shellcheck disable=SC2086
spool $serve </dev/null
