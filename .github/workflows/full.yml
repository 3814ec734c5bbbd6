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
      image: rust:1.100-bookworm
      options: --privileged --init --shm-size 6g
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
        - /var/lib/docker
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Some checks read earlier commits.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
        with:
          cpython: ${{ matrix.shard == 'release' || matrix.shard == 'platforms' || matrix.shard == 'course' }}
      - run: rustup component add clippy rustfmt
      - run: .ci/with-docker cargo xtask ci --full --shard ${{ matrix.shard }}
      - name: Print the use of the disk
        if: ${{ !cancelled() }}
        run: df --human-readable . && du --human-readable --max-depth 1 target
