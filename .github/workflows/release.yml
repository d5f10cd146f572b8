name: Release

on:
  push:
    tags: ['v*']
  workflow_dispatch: # a rehearsal, which publishes nothing

env:
  TAG: ${{ github.event_name == 'push' && github.ref_name || '--rehearse' }}

permissions:
  contents: read

jobs:
  tag:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - run: sh .packaging/release.sh --check "$TAG"

  test:
    needs: tag
    uses: ./.github/workflows/ci.yml

  # These take too long, or vary too much, for each push.
  search:
    needs: tag
    strategy:
      matrix:
        step: [tsan, seeds]
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    container:
      image: debian:trixie
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: sh .packaging/toolchain.sh
      - run: sh tests/ci.sh ${{ matrix.step }}

  build:
    needs: [test, search]
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none
      - name: Build and test in Debian, whose libraries the package depends on
        run: |
          docker run --rm --privileged --init --volume "$PWD:/spool" --workdir /spool \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            buildpack-deps:trixie-curl \
            sh -euc 'sh .packaging/toolchain.sh; sh .packaging/release.sh "$1"' sh "$TAG"
      - run: sh .packaging/publish.sh image "$TAG"
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: actions/upload-artifact@v5
        with:
          name: dist-${{ runner.arch }}
          path: build/dist
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          pattern: dist-*
          merge-multiple: true
          path: build/dist
      - run: sh .packaging/publish.sh release "$TAG"
        env:
          GH_TOKEN: ${{ github.token }}
