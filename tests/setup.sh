#!/bin/sh
# Usage: setup.sh [GROUP...]
# Installs what building spool needs on Debian 12 or 13, and the packages of each group: tests, lint,
# sanitizers, kafka, kerberos or ccache. Needs root, or sudo.
set -eu

packages='clang-19 g++ cmake ninja-build pkg-config git libcli11-dev libfmt-dev libexpected-dev
	libsimdjson-dev libhowardhinnant-date-dev libsnappy-dev zlib1g-dev libzstd-dev liblz4-dev
	libxxhash-dev libisal-dev libuv1-dev libssl-dev librdkafka-dev libgtest-dev libgmock-dev
	libprotobuf-dev libprotoc-dev libcurl4-openssl-dev libre2-dev lowdown'
python_lists=
for group; do
	case $group in
	tests)
		# procps, util-linux, bsdutils, mount: ps, flock, setpriv, unshare, script. dpkg-dev, file: cpack's package.
		packages="$packages jq python3 procps util-linux bsdutils mount dpkg-dev file openssl bash
			bash-completion zsh fish mandoc python3-venv ca-certificates protobuf-compiler
			libsqlite3-dev strace logrotate zstd postgresql restic"
		python_lists="$python_lists requirements.txt"
		;;
	lint)
		packages="$packages clang-format-19 clang-tidy-19 shellcheck mandoc python3-venv ca-certificates"
		python_lists="$python_lists lint/requirements.txt"
		;;
	sanitizers) packages="$packages libclang-rt-19-dev llvm-19" ;; # the latter has the symbolizer
	kafka)
		packages="$packages default-jre-headless maven"
		# Debian 12's Go cannot download the toolchain that kfake needs, so that test is skipped there.
		if ! command -v go >/dev/null && ! grep -qs '^12' /etc/debian_version; then
			packages="$packages golang-go"
		fi
		;;
	kerberos) packages="$packages krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit" ;;
	ccache) packages="$packages ccache" ;;
	*)
		echo "setup.sh: unknown group '$group'; use tests, lint, sanitizers, kafka, kerberos or ccache" >&2
		exit 2
		;;
	esac
done

# The version of Debian 12 loses committed entries; its backports have a good one.
raft=0.22.1

if ! command -v apt-get >/dev/null; then
	echo "setup.sh: apt-get was not found; install these packages manually: libraft-dev >= $raft $packages" >&2
	exit 1
fi

# at_least VERSION: whether that is good enough.
at_least() {
	[ -n "$1" ] && dpkg --compare-versions "$1" ge "$raft"
}
missing=
for package in $packages; do
	if [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" != installed ]; then
		missing="$missing $package"
	fi
done
installed_raft=$(dpkg-query -W -f '${db:Status-Status} ${Version}' libraft-dev 2>/dev/null || true)
if ! at_least "$(expr "$installed_raft" : 'installed \(.*\)')"; then
	missing="$missing libraft-dev"
fi

# Python packages come from PyPI, into build/venv, whenever their list has changed.
install_python_packages() {
	venv=$(dirname "$0")/../build/venv
	for list in $python_lists; do
		installed=$venv/$(echo "$list" | tr / -)
		if ! cmp -s "$(dirname "$0")/$list" "$installed"; then
			python3 -m venv "$venv"
			"$venv/bin/pip" install --quiet -r "$(dirname "$0")/$list"
			cp "$(dirname "$0")/$list" "$installed"
		fi
	done
}
if [ -z "$missing" ]; then
	install_python_packages
	exit 0
fi

sudo=
if [ "$(id -u)" -ne 0 ]; then
	sudo=sudo
fi
$sudo apt-get update

# Where the release that is installed lacks it, its backports are switched on, from the same server
# and for this library only.
raft_candidate() {
	apt-cache policy libraft-dev | sed -n 's/^  Candidate: //p'
}
if ! at_least "$(raft_candidate)"; then
	# shellcheck disable=SC1091
	codename=$(. /etc/os-release && echo "$VERSION_CODENAME")
	# shellcheck disable=SC2016  # apt expands them
	apt-get indextargets --format '$(RELEASE) $(COMPONENT) $(REPO_URI) $(SOURCESENTRY)' \
		'Identifier: Packages' | while read -r suite component uri entry; do
		if [ "$suite $component" = "$codename main" ]; then
			# FILE:N is the Nth paragraph of a .sources file, which may name its key.
			key=$(awk -v n="${entry##*:}" 'BEGIN { RS = "" } NR == n' "${entry%:*}" |
				sed -n 's,^Signed-By: *\(/.*\)$,\1,p')
			echo "deb ${key:+[signed-by=$key] }$uri $codename-backports main"
			break
		fi
	done | $sudo tee /etc/apt/sources.list.d/libraft-backports.list
	$sudo tee /etc/apt/preferences.d/libraft-backports <<-END
		Package: *
		Pin: release n=$codename-backports
		Pin-Priority: 1

		Package: libraft-dev libraft0
		Pin: release n=$codename-backports
		Pin-Priority: 500
	END
	$sudo apt-get update
	if ! at_least "$(raft_candidate)"; then
		echo "setup.sh: libraft-dev >= $raft is not available in $codename or its backports; install it manually" >&2
		exit 1
	fi
fi
# shellcheck disable=SC2086  # a list of words
$sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends $missing
install_python_packages
