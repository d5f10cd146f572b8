#!/bin/sh
# --version -v lists the optional libraries.
# shellcheck source=../common.sh
. "$(dirname "$0")/../common.sh"
need_librdkafka

run spool --version
expect_ok
first=$(cat out)
release=$(sh "${script%/*}/../../../.packaging/changelog.sh" latest)
expect_eq "spool ${release% *}" "$first"

run spool --version -v
expect_ok
cp out all
sed -E '1!s/ [0-9]+(\.[0-9]+)*$//' all >names
expect_file names "$first\nlibrdkafka\nOpenSSL\nlibcurl\nlibavro unused\nlibprotobuf\nPCRE2\nlibraft\n"
for words in -Vv 'consume --verbose --version'; do
	# shellcheck disable=SC2086  # several words
	spool $words | cmp - all
done

# The rest is about the host's libraries, which the archive does not use.
[ -z "${SPOOL_ARCHIVE:-}" ] || exit 0
for library in librdkafka:rdkafka OpenSSL:libssl libcurl:libcurl libprotobuf:protobuf libraft:raft; do
	want="${library%:*} $(pkg-config --modversion "${library#*:}")"
	grep -qxF "$want" all || fail "no line '$want' in: $(cat all)"
done

# An empty file hides the library of its name.
mkdir hidden
for name in rdkafka.so.1 ssl.so.3 curl.so.4 protobuf.so.32 pcre2-8.so.0; do
	: >"hidden/lib$name"
done
run env LD_LIBRARY_PATH="$T/hidden" spool --version -v
expect_ok
expect_out "$(sed '1b; /^libraft/b; /unused$/!s/ .*/ missing/' all)\n"
