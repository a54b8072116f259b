# Runs .ci/run on Debian 12. That script installs its own Debian packages; tests/README.md lists its stages.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  tests:
    runs-on: ubuntu-24.04
    container:
      image: debian:12
      # The tests kill processes, and a container without an init process keeps orphans as zombies.
      options: --init
    steps:
      # Without git, the checkout is not a repository, and tests/house skips its check of the top level.
      - name: Install git
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # The workspace belongs to the runner's user, but the steps run as root.
      - name: Let git read the workspace
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install GCC 16, CMake 4.4 and Node.js 26
        run: apps/install-toolchains
      - name: Build and test
        run: .ci/run
