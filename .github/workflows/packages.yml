# Builds all packages on Linux, with a machine for each program.
# Then each system installs its wheel, and checks every lab.
name: Packages

on:
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  modules:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # CPython for the page is built with the packages of Debian 12.
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: ./.github/actions/prepare
        with:
          cpython: true
      - run: cargo xtask play
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: modules
          path: target/play/modules
          if-no-files-found: error
          retention-days: 7
      - name: Print the use of the disk
        if: ${{ !cancelled() }}
        run: df --human-readable . && du --human-readable --max-depth 1 target

  programs:
    needs: modules
    strategy:
      fail-fast: false
      matrix:
        target:
          - x86_64-unknown-linux-musl
          - aarch64-unknown-linux-musl
          - aarch64-apple-darwin
          - x86_64-apple-darwin
          - x86_64-pc-windows-gnu
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: rust:1.100-bookworm
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: ./.github/actions/prepare
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: modules
          path: target/play/modules
      - run: cargo xtask program ${{ matrix.target }}
        env:
          ARCHIPEL_PLAY_MODULES: target/play/modules
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: program-${{ matrix.target }}
          path: |
            target/${{ matrix.target }}/dist/archipel
            target/${{ matrix.target }}/dist/archipel.exe
          if-no-files-found: error
          retention-days: 7
      - name: Print the use of the disk
        if: ${{ !cancelled() }}
        run: df --human-readable . && du --human-readable --max-depth 1 target

  pack:
    needs: programs
    runs-on: ubuntu-latest
    timeout-minutes: 30
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: ./.github/actions/prepare
      # The packages need the licences that come with the modules.
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: modules
          path: target/play/modules
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: program-*
          path: target/programs
      - run: cargo xtask package --url "$URL" target/programs/*/*
        env:
          URL: ${{ github.server_url }}/${{ github.repository }}/releases/download/${{ github.ref_name }}
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: packages
          path: target/packages
          if-no-files-found: error

  labs:
    needs: pack
    strategy:
      fail-fast: false
      matrix:
        system: [macos-latest, macos-15-intel, windows-latest, ubuntu-latest, ubuntu-24.04-arm]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version: "3.13"
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: packages
          path: packages
      - run: python -m pip install --no-index --only-binary archipel --find-links packages archipel
      - run: archipel lab doctor
      - run: python tests/portable/test_course.py archipel
      - run: python tests/portable/test_package.py archipel
