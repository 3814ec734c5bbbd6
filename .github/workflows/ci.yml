# The quick level of checks, for each change.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# A new commit cancels the run of the one before.
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  checks:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # The checks need Debian and root. They create network namespaces and mount disks.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --shm-size 6g
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Some checks read earlier commits.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - run: rustup component add clippy rustfmt
      - run: .ci/run
      - name: Print the use of the disk
        if: ${{ !cancelled() }}
        run: df --human-readable . && du --human-readable --max-depth 1 target
