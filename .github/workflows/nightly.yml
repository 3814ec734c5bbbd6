# Each night: the full level of checks, and the labs on macOS and Windows.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    uses: ./.github/workflows/full.yml

  packages:
    uses: ./.github/workflows/packages.yml

  # The packages are built on Linux. This builds a checkout with each system's own compiler and settings of Git.
  sources:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { system: macos-latest, tests: cargo test }
          - { system: windows-latest, tests: cargo test-course }
    runs-on: ${{ matrix.system }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: rustup default 1.95
      - run: cargo install --locked --path cli
      - run: archipel lab verify course/labs/echo
      - run: ${{ matrix.tests }}
