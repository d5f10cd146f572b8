# Sourced by the scripts in this directory, after they have set $here to it.
# shellcheck shell=sh
set -eu

die() {
	echo "${0##*/}: $*" >&2
	exit 1
}

# $KAFKA_OLDER names a release that replaces that of pom.xml. It must be one that `fetch` lists.
older=${KAFKA_OLDER-}

# find_cache: sets $cache, which differs for each version of pom.xml, and $jars in it.
find_cache() {
	command -v java >/dev/null || die 'java is not installed; Apache Kafka needs Java 17 or later'
	cache=${XDG_CACHE_HOME:-$HOME/.cache}/spool/kafka-$(sha256sum <"${here:?}/pom.xml" | cut -c 1-16)
	cache=$cache${older:+-$older}
	# shellcheck disable=SC2034  # for the scripts
	jars=$cache/jars
}

# start_time PID: prints when the process started, or nothing if it has ended.
start_time() {
	sed 's/.*) //' "/proc/$1/stat" 2>/dev/null | awk '$1 != "Z" { print $20 }'
}
# alive NODE_DIR: the node is running. The start time tells it from a later process with its pid.
alive() {
	[ -s "$1/start-time" ] && [ "$(start_time "$(cat "$1/pid")")" = "$(cat "$1/start-time")" ]
}
