# Runs make in a clean Debian container, for the other workflows.
name: make

on:
  workflow_call:
    inputs:
      targets:
        type: string
        required: true
      debian:
        type: number
        default: 12
      minutes:
        type: number
        default: 90

permissions:
  contents: read

jobs:
  make:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.minutes }}
    container:
      image: debian:${{ inputs.debian }}
      # The tests kill processes, which init must reap, and create namespaces and mounts. Their servers go to /dev/shm if it
      # has 2 GiB for each processor and permits programs, which one from --shm-size does not.
      options: --init --privileged --tmpfs /dev/shm:rw,exec,mode=1777,size=12g
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 1G
    steps:
      - name: Install git and make
        run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates ccache git make zstd
      - uses: actions/checkout@v4
        with:
          # The compatibility tests read earlier releases from the history.
          fetch-depth: 0
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          environment-name: toolchains
          create-args: python=3.15 nodejs=26 openjdk=25 maven cmake=4.4
          # Tests run these programs as other users too.
          micromamba-root-path: /opt/micromamba
      - uses: actions/setup-go@v6
        with:
          go-version-file: clients/go/go.mod
          cache: false
      # Links, because the environment's other programs, such as its openssl, must not hide Debian's.
      - name: Put the toolchains in PATH
        run: ln -s /opt/micromamba/envs/toolchains/bin/{python3,python3.15,node,npm,npx,java,javac,jar,mvn,cmake,ctest} /usr/local/bin
        shell: bash
      # Before the cache is restored, because its cluster templates belong to the user postgres.
      - run: make deps
      - uses: actions/cache@v4
        with:
          # Both are addressed by content, so an older cache is safe to use.
          path: |
            /var/cache/ccache
            /var/cache/ql3-tests
          key: debian-${{ inputs.debian }}/${{ inputs.targets }}/${{ github.sha }}
          restore-keys: debian-${{ inputs.debian }}/${{ inputs.targets }}/
      - run: make ${{ inputs.targets }}
      # An archive, because an artifact's file names cannot contain the colons of the cells' names.
      - name: Collect the logs and durations
        if: always()
        run: |
          mkdir -p build
          find build -type f \( -name '*.tap' -o -name '*.log' -o -name '*.diffs' -o -name durations -o -name flaky \) -print0 |
            tar --null --files-from - --create --gzip --file logs.tar.gz
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: logs of ${{ inputs.targets }} (attempt ${{ github.run_attempt }})
          path: logs.tar.gz
          retention-days: 14
