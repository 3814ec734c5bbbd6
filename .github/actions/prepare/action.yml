name: Prepare
description: Prepares a checkout in the container of Rust for `cargo xtask`.

inputs:
  cpython:
    description: Whether the job builds CPython for the page, which is then cached.
    default: "false"

runs:
  using: composite
  steps:
    # GitHub promises only 14 GB of disk. A job that builds much mounts toolchains of its machine below /unused.
    - if: runner.environment == 'github-hosted'
      shell: bash
      run: |
        df --human-readable .
        if [ -d /unused ]; then
          find /unused -mindepth 2 -delete
          df --human-readable .
        fi
    - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      with:
        init-shell: none
    # A release takes nothing from a cache, which other runs have written.
    - if: github.ref_type != 'tag'
      uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: |
          /usr/local/cargo/registry/index
          /usr/local/cargo/registry/cache
        key: crates-${{ hashFiles('Cargo.lock') }}
    - if: github.ref_type != 'tag' && inputs.cpython == 'true'
      uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: target/foreign/cpython-wasi
        key: cpython-${{ hashFiles('xtask/src/lab_modules/cpython.rs') }}
    - shell: bash
      run: |
        git config --global --add safe.directory "$PWD"
        cargo fetch --locked
