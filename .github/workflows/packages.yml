# Builds all packages on Linux. Then each system installs its wheel, and checks every lab.
name: Packages

on:
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    # CPython for the page is built with the packages of Debian 12.
    container: rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v4
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$PWD"
      - run: cargo xtask package --target all --url "$URL"
        env:
          URL: ${{ github.server_url }}/${{ github.repository }}/releases/download/${{ github.ref_name }}
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: target/packages

  labs:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        system: [macos-latest, macos-15-intel, windows-latest, ubuntu-latest, ubuntu-24.04-arm]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.13"
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: packages
      - run: python -m pip install --no-index --only-binary archipel --find-links packages archipel
      - run: archipel lab doctor
      - run: python tests/portable/test_course.py archipel
      - run: python tests/portable/test_package.py archipel
