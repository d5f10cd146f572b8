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
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    container:
      image: debian:trixie
      # Tests mount file systems, create namespaces, and wait for orphaned processes to be reaped.
      options: --privileged --init
    steps:
      - name: Install git, whose list of files the linters use
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git
          git config --system safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: .ci/run
