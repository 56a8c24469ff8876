name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  quick:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: npm test

  long:
    strategy:
      fail-fast: false
      matrix:
        parts:
          - firmware spec vitest
          - firmware firmware-c guide upgrade
          - campaign explorer runtimes reference windows
          - etcd kubernetes
    runs-on: ubuntu-latest
    # The tests install Debian's packages, as root. This image also has cargo, which fetches the firmware's C dependencies.
    container: rust:1-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          # The test of upgrades builds the previous release.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2
      - run: npm run test:all -- build ${{ matrix.parts }}
