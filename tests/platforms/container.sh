#!/bin/sh
# Carries out the steps of .packaging/Containerfile with the archive in build/dist, and
# runs the entry point. No container engine is involved. It changes the system, so run it in a
# Debian 13 root of its own (root.sh), which stands in for the base image.
set -eu
context=$(realpath "${1:?usage: tests/platforms/container.sh SOURCE-TREE}")
containerfile=$context/.packaging/Containerfile
cd /
variables=
while read -r instruction rest; do
	case $instruction in
	'#' | EXPOSE) ;;
	FROM) grep -qx "VERSION_CODENAME=$(expr "$rest" : '.*debian:\([a-z]*\)')" /etc/os-release ;;
	RUN) sh -c "$rest" </dev/null ;;
	ADD)
		# shellcheck disable=SC2086  # a pattern
		tar -xf "$context"/${rest% *} -C "${rest#* }"
		;;
	COPY) cp "$context/${rest% *}" "${rest#* }" ;;
	ENV) variables="$variables $rest" ;;
	USER) user=$rest ;;
	ENTRYPOINT) entry=$(echo "$rest" | tr -d '[]",') ;;
	*)
		echo "FAIL: unknown instruction $instruction"
		exit 1
		;;
	esac
done <"$containerfile"

# shellcheck disable=SC2086  # lists of words
container() {
	setpriv --reuid "${user%:*}" --regid "${user#*:}" --clear-groups \
		env -i PATH=/usr/local/bin:/usr/bin $variables $entry "$@"
}
container --version -v >/tmp/versions
if grep missing /tmp/versions; then
	exit 1
fi
echo one | container produce numbers
[ "$(container consume numbers)" = one ]
[ "$(stat -c %u /var/lib/spool/numbers-0)" = "${user%:*}" ]
[ -s /etc/ssl/certs/ca-certificates.crt ]
# shellcheck source=databases.sh
. "$context/tests/platforms/databases.sh"
reaches_databases container

# The broker ends with the process namespace of root.sh.
variables="$variables KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:0 KAFKA_LOG_DIRS=/var/lib/kafka/data"
address=$({ container & } | sed 's/^BROKERS=//; q')
echo two | container produce served -b "$address"
[ "$(container consume served -d /var/lib/kafka/data)" = two ]
echo "the Containerfile's steps work"
