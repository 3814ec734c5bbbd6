# The quick level of checks, for each change.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # The checks need Debian and root. They create network namespaces and mount disks.
    container:
      image: rust:1.95-bookworm
      options: --privileged --init --shm-size 6g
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
      - run: .ci/run
