# For a tag such as v1.2.3: runs all checks, builds all packages, and publishes them as a release.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tag:
    runs-on: ubuntu-latest
    container: rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v4
      - run: cargo xtask check-tag "$GITHUB_REF_NAME"

  full:
    needs: tag
    uses: ./.github/workflows/full.yml

  packages:
    needs: tag
    uses: ./.github/workflows/packages.yml

  release:
    needs: [full, packages]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
      - run: sha256sum --check SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes archipel* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}

  # CONTRIBUTING.md says how to turn this on.
  pypi:
    needs: release
    if: vars.PUBLISH_TO_PYPI == 'true'
    runs-on: ubuntu-latest
    environment: pypi
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
      - uses: astral-sh/setup-uv@v6
        with:
          enable-cache: false
      - run: uv publish --trusted-publishing always archipel-*.whl
