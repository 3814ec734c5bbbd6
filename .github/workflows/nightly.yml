# Each night: the full level of checks, and the labs on macOS and Windows. If the commit has passed them
# before, only the advisories are checked, because they change without a commit.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  commit:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions:
      actions: read
    outputs:
      passed: ${{ steps.runs.outputs.passed }}
    steps:
      - id: runs
        run: |
          runs=$(gh run list --workflow nightly.yml --commit "$GITHUB_SHA" --status success --json url --jq length)
          echo "passed=$runs" >> "$GITHUB_OUTPUT"
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}

  advisories:
    needs: commit
    if: needs.commit.outputs.passed != '0' && github.event_name == 'schedule'
    runs-on: ubuntu-latest
    timeout-minutes: 15
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: ./.github/actions/prepare
      - run: cargo xtask ci --only advisories

  full:
    needs: commit
    if: needs.commit.outputs.passed == '0' || github.event_name != 'schedule'
    uses: ./.github/workflows/full.yml

  packages:
    needs: commit
    if: needs.commit.outputs.passed == '0' || github.event_name != 'schedule'
    uses: ./.github/workflows/packages.yml

  # The packages are built on Linux. This builds a checkout with each system's own compiler and settings of Git.
  sources:
    needs: commit
    if: needs.commit.outputs.passed == '0' || github.event_name != 'schedule'
    strategy:
      fail-fast: false
      matrix:
        include:
          - { system: macos-latest, tests: cargo test }
          - { system: windows-latest, tests: cargo test-course }
    runs-on: ${{ matrix.system }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
      - run: rustup default 1.100
      - run: cargo install --locked --path cli
      - run: archipel lab verify course/labs/echo
      - run: ${{ matrix.tests }}
      - run: rustup component add clippy rustfmt
      - run: cargo xtask check systems/queue/src
