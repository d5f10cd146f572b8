#!/bin/sh
# The decisions of release.sh and publish.sh, in a tree whose builds, docker and gh are mocks.
# Also the release notes and the Debian changelog, which changelog.sh derives.
# shellcheck disable=SC2016  # the mocks expand them
. "$(dirname "$0")/../common.sh"

source=$(dirname "$script")/../../..
version=$(spool --version | cut -d ' ' -f 2)
arch=$(uname -m)
mkdir .packaging tests
cp "$source/CMakeLists.txt" .
for name in changelog release publish; do
	cp "$source/.packaging/$name.sh" .packaging
done
export GITHUB_REPOSITORY=Owner/spool GITHUB_ACTOR=ana GH_TOKEN=hidden

# mock FILE COMMAND: a program that also records its calls.
mock() {
	printf '#!/bin/sh\necho "${0##*/} $*" >>"$T/calls"\n%s\n' "$2" >"$1"
	chmod +x "$1"
}
mock .packaging/setup.sh :
mock .packaging/archive.sh "mkdir -p build/dist; echo a >build/dist/spool-$version-linux-$arch.tar.gz"
mock tests/ci.sh '[ ! -e broken ]'
mock bin/cmake 'mkdir -p build/package'
mock bin/cpack "echo b >spool_${version}_any.deb"
mock bin/docker 'case $1 in login) cat >token ;; logs) echo BROKERS= ;; exec) cat record ;; esac'
mock bin/gh 'cat >notes'

# changelog HEADING: a changelog with this first section.
changelog() {
	printf '# Changelog\n\n## %s\n\n- New,\n  and wrapped\n\n' "$1" >CHANGELOG.md
	cat >>CHANGELOG.md <<'END'
## 0.0.1 - 2026-01-02

### Upgrade steps

| Default | Who | Remedy |
|---|---|---|
| A stage fails | Jobs | Write `a \|\| true` |

- Pass `-z zstd`, as [the manual](man/README.md) says in a sentence that is too long for
  one line of a Debian changelog.

### Changes

- Old

## 0.0.0 - 2026-01-01

- First
END
}

changelog '0.0.2 - unreleased'
expect_eq '0.0.1 2026-01-02' "$(sh .packaging/changelog.sh latest)"
sh .packaging/changelog.sh debian >derived
diff - derived <<'END' || fail 'the Debian changelog'
spool (0.0.1) unstable; urgency=medium

  [ Upgrade steps ]
  * A stage fails. Who: Jobs. Remedy: Write a || true.
  * Pass -z zstd, as the manual says in a sentence that is too long for one
    line of a Debian changelog.

  [ Changes ]
  * Old

 -- The spool developers <spool@localhost>  Fri, 02 Jan 2026 00:00:00 +0000

spool (0.0.0) unstable; urgency=medium

  * First

 -- The spool developers <spool@localhost>  Thu, 01 Jan 2026 00:00:00 +0000
END

# refused TAG CAUSE
refused() {
	run sh .packaging/release.sh "$1"
	expect_status 2
	expect_err_has "$2"
	run sh .packaging/publish.sh release "$1"
	expect_status 2
}
changelog "$version - unreleased"
refused "v$version" 'still unreleased'
changelog "$version (tomorrow)"
refused "v$version" 'CHANGELOG.md:3: expected'
changelog '0.0.2 - 2026-01-03'
refused "v$version" "not for version $version"
changelog "$version - 2026-01-03"
for tag in v0.0.2 "$version" "v$version-rc1" ''; do
	refused "$tag" "needs 'v$version'"
done
sh .packaging/release.sh --check "v$version"
[ ! -e calls ] || fail "a check ran $(cat calls)"

touch broken
run sh .packaging/release.sh "v$version"
expect_status 1
expect_eq 'ci.sh archive' "$(tail -n 1 calls)" 'the last step for an archive that fails its tests'
rm broken

# A rehearsal needs no tag and no date, and publishes nothing.
changelog "$version - unreleased"
echo one >record
sh .packaging/release.sh --rehearse
sh .packaging/publish.sh image --rehearse
sh .packaging/publish.sh release --rehearse
grep -q 'docker exec .* consume' calls
! grep -E '^gh|^docker (login|push|buildx)' calls || fail 'a rehearsal has published'
changelog "$version - 2026-01-03"

# Files of an earlier version are not released.
mkdir -p build/dist build/package
touch build/dist/spool_0.0.1_any.deb build/package/spool_0.0.1_any.deb
run sh .packaging/release.sh "v$version"
expect_ok
expect_eq 3 "$(find build/dist -type f | wc -l)" files
expect_eq 2 "$(cd build/dist && sha256sum --check ./*.sha256 | grep -c OK)" checksums

image=ghcr.io/owner/spool
echo wrong >record
run sh .packaging/publish.sh image "v$version"
expect_status 1
! grep 'docker push' calls || fail 'a broken image was pushed'
echo one >record
run sh .packaging/publish.sh image "v$version"
expect_ok
grep -qx "docker push $image:$version-$arch" calls

touch "build/dist/spool-$version-linux-z80.tar.gz"
run sh .packaging/publish.sh release "v$version"
expect_ok
grep -q "imagetools create .*:latest $image:$version-$arch $image:$version-z80\$" calls
grep -q "^gh release create v$version .*\.sha256 .*\.tar\.gz .*\.deb\$" calls
expect_file notes '- New, and wrapped\n'
expect_file token 'hidden\n'
! grep hidden calls || fail 'the token was on a command line'

rm calls
echo damaged >"build/dist/spool_${version}_any.deb"
run sh .packaging/publish.sh release "v$version"
expect_status 1
[ ! -e calls ] || fail 'a damaged file was published'
