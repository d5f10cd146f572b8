#!/bin/sh
# Usage: optional.sh PROGRAM
# Prints the path of a program that a test of `ci.sh optional` needs, and first installs it into
# ${XDG_CACHE_HOME:-~/.cache}/spool if it is not there:
#   old        spool's previous release, built from this repository's history
#   registry   Apicurio Registry's runner jar, from Maven
#   seaweedfs  SeaweedFS, from conda-forge; needs micromamba
set -eu
cd "$(dirname "$0")/.."
old_commit=5dfa6af1cb689c95bdb4a42be06be86f673e0a7d # 0.12.0
registry_version=2.3.1.Final
seaweedfs_version=4.18

die() {
	echo "optional.sh: $*" >&2
	exit 1
}

install_old() {
	git cat-file -e "$old_commit" 2>/dev/null ||
		die "this clone lacks commit $old_commit; run git fetch --unshallow, or set SPOOL_OLD"
	git archive "$old_commit" | tar -x -C "$top"
	# That release needs a library that later ones may not install.
	sh "$top/.packaging/setup.sh"
	cmake -S "$top" --preset release -DBUILD_TESTING=OFF -DSPOOL_WERROR=OFF -DSPOOL_REQUIRE_ALL=ON
	cmake --build "$top/build/release" --target spool -j "$(nproc)"
}

install_registry() {
	command -v mvn >/dev/null || die 'mvn is not installed; install maven, or set SPOOL_TEST_REGISTRY_JAR'
	(cd "$top" && mvn --batch-mode --quiet --strict-checksums -Dmaven.repo.local="$top/repository" \
		org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy -DoutputDirectory="$top" \
		-Dartifact="io.apicurio:apicurio-registry-app:$registry_version:tar.gz:all")
	tar -xzf "$top"/*.tar.gz -C "$top"
	rm -r "$top/repository" "$top"/*.tar.gz
}

install_seaweedfs() {
	command -v micromamba >/dev/null || die 'micromamba is not installed; install it, or set SPOOL_SEAWEEDFS'
	micromamba create --yes --quiet --override-channels --channel conda-forge --prefix "$top/conda" \
		"seaweedfs=$seaweedfs_version"
}

case ${1-} in
old) version=$old_commit program=build/release/spool ;;
registry) version=$registry_version program=apicurio-registry-app-$registry_version-runner.jar ;;
seaweedfs) version=$seaweedfs_version program=conda/bin/weed ;;
*) die 'usage: optional.sh old|registry|seaweedfs' ;;
esac
top=${XDG_CACHE_HOME:-$HOME/.cache}/spool/$1-$version
mkdir -p "${top%/*}"
exec 9>"$top.lock"
flock 9
if [ ! -e "$top/complete" ]; then
	rm -rf "$top"
	mkdir "$top"
	"install_$1" >&2
	: >"$top/complete"
fi
echo "$top/$program"
