name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  make:
    name: make ${{ matrix.targets }} (${{ matrix.image }})
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - image: debian:12
            targets: check-world
          - image: debian:12
            targets: check-matrix check-model
          - image: debian:12
            targets: check-portable check-sanitize
          # Compiles every source separately, which finds missing includes.
          - image: debian:12
            targets: DEV=1 check-unit
          - image: debian:13
            targets: all install installcheck uninstall
    container:
      image: ${{ matrix.image }}
      # The tests kill processes, which init must reap, and create namespaces and mounts.
      options: --init --privileged --shm-size 1g
    steps:
      - name: Install git and make
        run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git make
      - uses: actions/checkout@v4
        with:
          # The compatibility tests read earlier releases from the history.
          fetch-depth: 0
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: make deps
      - run: make ${{ matrix.targets }}
