# The quick level of checks for each change. Other workflows call this one for the full level.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      full:
        type: boolean
        required: true

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.full && 300 || 60 }}
    # The checks need Debian and root. They create network namespaces, mount disks, and start a Docker engine.
    container:
      image: rust:1.95-bookworm
      options: --privileged --init --shm-size 6g
      volumes: [/var/lib/docker]
    steps:
      - uses: actions/checkout@v4
        with:
          # Some checks read earlier releases.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup component add clippy rustfmt
      - if: ${{ !inputs.full }}
        run: .ci/run
      - if: ${{ inputs.full }}
        name: Start a Docker engine, whose published ports are on this container's loopback
        run: |
          apt-get update
          apt-get install --yes docker.io docker-compose
          export DOCKER_HOST=unix:///run/own-docker.sock
          echo "DOCKER_HOST=$DOCKER_HOST" >> "$GITHUB_ENV"
          dockerd --host "$DOCKER_HOST" > "$RUNNER_TEMP/dockerd.log" 2>&1 &
          timeout 60 sh -c 'until docker ps; do sleep 1; done'
      - if: ${{ inputs.full }}
        run: cargo xtask ci --full
