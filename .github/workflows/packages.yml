# Builds all packages on Linux. Then each system installs its wheel, and checks every lab.
name: Packages

on:
  workflow_dispatch:
  workflow_call:
    inputs:
      url:
        description: The folder on the web that will have the packages.
        type: string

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
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: cargo xtask package --target all ${URL:+--url "$URL"}
        env:
          URL: ${{ inputs.url }}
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
    defaults:
      run:
        shell: bash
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
      - name: Solutions, crashes, endless loops and Ctrl-C
        run: python tests/portable/test_course.py "$(python -c 'import shutil; print(shutil.which("archipel"))')"
      - name: The solutions of each lab pass, and its starters and wrong solutions fail
        run: |
          for manifest in course/labs/*/manifest.toml; do
            archipel lab check "$(dirname "$manifest")" || failed=1
          done
          exit "${failed:-0}"
      - name: Containers get the program for Linux
        run: archipel learn --compose linux && head -c 4 linux/.archipel/archipel | grep --text ELF
      - name: A cluster stores a value
        if: runner.os != 'Windows'
        run: |
          archipel up &
          archipel kv put greeting hello --timeout 60
          test "$(archipel kv get greeting)" = hello
          kill $!
