#!/bin/sh
# Usage: publish.sh image|release TAG|--rehearse
# The release workflow's steps after release.sh. Needs docker, gh, GH_TOKEN and GitHub's variables.
#   image    builds the image for this machine's architecture, tries it, and pushes it
#   release  joins the images of all archives in build/dist, and creates the GitHub release
# A rehearsal prints the commands that would log in or publish, and runs the others.
set -eu
cd "$(dirname "$0")/.."
case $#:${1-} in
2:image | 2:release) ;;
*)
	echo 'usage: publish.sh image|release TAG|--rehearse' >&2
	exit 2
	;;
esac
tag=$2
version=${tag#v}
[ "$tag" != --rehearse ] || version=rehearsal
image=ghcr.io/$(echo "${GITHUB_REPOSITORY:?}" | tr '[:upper:]' '[:lower:]')

unless_rehearsed() {
	if [ "$tag" = --rehearse ]; then
		echo "not run: $*"
	else
		"$@"
	fi
}

# try_image NAME: its broker starts, and returns a record.
try_image() {
	container=$(docker run --detach "$1")
	trap 'docker logs "$container"; docker rm --force "$container"' EXIT
	seconds=0
	until docker logs "$container" 2>&1 | grep -q '^BROKERS='; do
		[ $((seconds += 1)) -le 60 ]
		sleep 1
	done
	docker exec "$container" spool produce trial --value one -b localhost:9092
	[ "$(docker exec "$container" spool consume trial -b localhost:9092)" = one ]
}

publish_image() {
	name=$image:$version-$(uname -m)
	docker build --tag "$name" --file .packaging/Containerfile \
		--label "org.opencontainers.image.source=https://github.com/$GITHUB_REPOSITORY" .
	try_image "$name"
	unless_rehearsed docker push "$name"
}

publish_release() {
	set --
	for archive in build/dist/*.tar.gz; do
		set -- "$@" "$image:$version-$(basename "${archive##*-linux-}" .tar.gz)"
	done
	unless_rehearsed docker buildx imagetools create --tag "$image:$version" --tag "$image:latest" "$@"
	sh .packaging/changelog.sh notes |
		unless_rehearsed gh release create "$tag" --verify-tag --title "spool $version" --notes-file - build/dist/*
}

sh .packaging/release.sh --check "$tag"
(cd build/dist && sha256sum --check --strict ./*.sha256)
echo "${GH_TOKEN:?}" | unless_rehearsed docker login ghcr.io --username "${GITHUB_ACTOR:?}" --password-stdin
if [ "$1" = image ]; then
	publish_image
else
	publish_release
fi
