name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "43 3 * * 0"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  portable:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        node: [26]
        include: [{ os: ubuntu-latest, node: 20 }]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
      - run: npm test -- --portable

  # Together, these jobs run the parts of .ci/run that the job above does not. Once a week, they run the last tier.
  long:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { parts: firmware vitest --shard=1/3, weekly: spec }
          - { parts: firmware vitest --shard=2/3, weekly: spec }
          - { parts: firmware vitest --shard=3/3, weekly: spec }
          - { parts: firmware firmware-c fuzz-targets guide upgrade }
          - { parts: campaign, weekly: etcd kubernetes windows frameworks }
          # The part `runtimes` starts the newer releases of Node from the oldest.
          - { parts: runtimes package reference explorer, weekly: wine arm64 power-cuts, node: 20 }
    runs-on: ubuntu-latest
    # The tests install Debian's packages, as root. This image also has cargo, which fetches the firmware's C dependencies.
    container:
      image: rust:1-bookworm
      # The weekly power cuts mount a file system.
      options: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--privileged --volume /dev:/dev' || '--init' }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          # The test of upgrades builds the previous release.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v4
        with:
          # Pushes use the current LTS, and the weekly run uses the oldest Node that is supported.
          node-version: ${{ matrix.node || ((github.event_name == 'push' || github.event_name == 'pull_request') && 26 || 20) }}
      - uses: mamba-org/setup-micromamba@v2
      - run: npm test -- --long ${{ matrix.parts }}
        if: github.event_name == 'push' || github.event_name == 'pull_request'
      - run: npm test -- --all ${{ matrix.parts }} ${{ matrix.weekly }}
        if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
