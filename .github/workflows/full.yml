# The full level of checks, with a machine for each shard of xtask/src/ci/shards.rs.
name: Full level

on:
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  checks:
    strategy:
      fail-fast: false
      matrix:
        shard: [sources, tests, real, clients, course, release, platforms]
    runs-on: ubuntu-latest
    timeout-minutes: 120
    # The checks need Debian and root. They create network namespaces and mount disks.
    container:
      image: rust:1.95-bookworm
      options: --privileged --init --shm-size 6g
      volumes: [/var/lib/docker]
    steps:
      - uses: actions/checkout@v4
        with:
          # Some checks read earlier commits.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$PWD"
      - run: rustup component add clippy rustfmt
      - run: .ci/with-docker cargo xtask ci --full --shard ${{ matrix.shard }}
