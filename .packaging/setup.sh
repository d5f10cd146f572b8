#!/bin/sh
# Usage: setup.sh [GROUP...]
# Installs with apt-get what building spool needs, and the packages of each group: tests, lint,
# sanitizers, kafka, kerberos, node, package or ccache. Debian 12 and 13 have them all. Elsewhere,
# and without root or sudo, it says what it leaves out; CMake then decides what can be built.
set -eu
# shellcheck source=packages.sh
. "$(dirname "$0")/packages.sh"

say() {
	echo "setup.sh: $*" >&2
}

packages="$debian_tools $debian_libraries $debian_optional"
for group; do
	case $group in
	tests)
		# procps, util-linux, bsdutils, mount: ps, flock, setpriv, unshare, script. dpkg-dev, file: cpack's package.
		packages="$packages jq python3 procps util-linux bsdutils mount dpkg-dev file openssl bash
			bash-completion zsh fish mandoc python3-venv ca-certificates protobuf-compiler tzdata
			strace logrotate zstd postgresql restic rsync xfsprogs btrfs-progs curl sqlite3
			systemd-journal-remote pgbouncer lld-22"
		;;
	lint)
		packages="$packages clang-format-22 clang-tidy-22 shellcheck mandoc python3-venv ca-certificates"
		;;
	sanitizers) packages="$packages clang-22 libclang-rt-22-dev llvm-22" ;; # the latter has the symbolizer
	kafka)
		command -v java >/dev/null || packages="$packages default-jre-headless"
		command -v mvn >/dev/null || packages="$packages maven"
		;;
	kerberos) packages="$packages krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit" ;;
	# Debian's npm conflicts with other vendors' nodejs packages, which include it.
	node) command -v npm >/dev/null || packages="$packages nodejs npm" ;;
	package) packages="$packages dpkg-dev file" ;;
	ccache) packages="$packages ccache" ;;
	*)
		say "unknown group '$group'; use tests, lint, sanitizers, kafka, kerberos, node, package or ccache"
		exit 2
		;;
	esac
done

if ! command -v apt-get >/dev/null; then
	say 'apt-get was not found, so no packages are installed'
	exit 0
fi

# usable PACKAGE VERSION; src/replication/CMakeLists.txt says why only one libraft is.
usable() {
	case $1:$2 in
	libraft-dev:0.22.1 | libraft-dev:0.22.1[-+]*) ;;
	libraft-dev:* | *: | *:'(none)') return 1 ;;
	esac
}
installed() {
	state=$(dpkg-query -W -f '${db:Status-Status} ${Version}\n' "$1" 2>/dev/null | grep -m 1 '^installed') &&
		usable "$1" "${state#installed }"
}
# Looks in $policy, because each run of apt-cache can take a second.
available() {
	usable "$1" "$(echo "$policy" | awk -v name="$1:" '/^[^ ]/ { here = $1 == name }
		here && $1 == "Candidate:" { print $2; exit }')"
}
update() {
	$sudo apt-get update || say 'apt-get update failed; going on with the lists that it has'
	# shellcheck disable=SC2086  # a list of words
	policy=$(LC_ALL=C apt-cache policy libraft-dev $missing)
}

# Debian 12 has that libraft in its backports. They are switched on from the same server, and for
# this library only.
add_backports() {
	# shellcheck disable=SC2016  # apt expands them
	line=$(apt-get indextargets --format '$(ORIGIN) $(CODENAME) $(COMPONENT) $(REPO_URI) $(SOURCESENTRY)' \
		'Identifier: Packages' | while read -r origin suite component uri entry; do
		if [ "$origin $suite $component" = 'Debian bookworm main' ]; then
			# FILE:N is the Nth paragraph of a .sources file, which may name its key.
			key=$(awk -v n="${entry##*:}" 'BEGIN { RS = "" } NR == n' "${entry%:*}" |
				sed -n 's,^Signed-By: *\(/.*\)$,\1,p')
			echo "deb ${key:+[signed-by=$key] }$uri bookworm-backports main"
			break
		fi
	done)
	[ -n "$line" ] || return 0
	list=/etc/apt/sources.list.d/libraft-backports.list
	pin=/etc/apt/preferences.d/libraft-backports
	say "adding $list and $pin"
	echo "$line" | $sudo tee "$list"
	$sudo tee "$pin" <<-END
		Package: *
		Pin: release n=bookworm-backports
		Pin-Priority: 1

		Package: libraft-dev libraft0
		Pin: release n=bookworm-backports
		Pin-Priority: 500
	END
	update
	if ! available libraft-dev; then
		say 'removing both again, because the backports have no libraft 0.22.1'
		$sudo rm "$list" "$pin"
	fi
}

missing=
for package in $packages; do
	installed "$package" || missing="$missing $package"
done
[ -n "$missing" ] || exit 0

sudo=
if [ "$(id -u)" -ne 0 ]; then
	sudo=sudo
	if ! sudo apt-get --version >/dev/null 2>&1; then
		say "without root, these packages are not installed:$missing"
		exit 0
	fi
fi
update
installed libraft-dev || available libraft-dev || add_backports

set --
for package in $missing; do
	if available "$package"; then
		set -- "$@" "$package"
	else
		say "apt has no usable $package; going on without it"
	fi
done
[ $# -eq 0 ] || $sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends "$@"
