name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: release
            command: .ci/run
          - name: asan
            command: sh tests/setup.sh ccache && sh tests/ci.sh asan-sample
          - name: kafka
            command: sh tests/setup.sh ccache && sh tests/ci.sh kafka-sample
          - name: optional
            command: sh tests/setup.sh ccache && sh tests/ci.sh optional
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    container:
      image: debian:trixie
      # Tests mount file systems, create namespaces, and wait for orphaned processes to be reaped.
      options: --privileged --init
    env:
      CCACHE_MAXSIZE: 1G
      CACHES: |
        ~/.cache/ccache
        ~/.cache/spool-lint
    steps:
      # The cache's version depends on whether zstd is installed, and each command installs it.
      - name: Install zstd, and git, whose list of files the linters use
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git zstd
          git config --system safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The rolling upgrade builds the previous release from the history.
          fetch-depth: ${{ matrix.name == 'optional' && '0' || '1' }}
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: sh .packaging/toolchain.sh
      - uses: actions/cache/restore@v4
        id: cache
        with:
          path: ${{ env.CACHES }}
          key: ${{ matrix.name }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: ${{ matrix.name }}-
      - run: ${{ matrix.command }}
      - uses: actions/cache/save@v4
        if: ${{ !cancelled() }} # the fix for a failed test needs the same objects
        with:
          path: ${{ env.CACHES }}
          key: ${{ steps.cache.outputs.cache-primary-key }}
