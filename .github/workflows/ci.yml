name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "43 3 * * 0"
  workflow_dispatch:
  # A release waits for all jobs. They see the event of its tag, which is a push.
  workflow_call:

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
      # Some tests create namespaces, which needs privileges. The tests keep their files in /dev/shm, where Docker's default has only
      # 64 MiB and forbids programs. The weekly power cuts need the host's loop devices.
      options: >-
        --init --privileged --tmpfs /dev/shm:rw,exec,size=6g
        ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--volume /dev:/dev' || '' }}
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          # The test of upgrades builds the previous release.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Namespaces work, so no test is skipped for lack of them
        run: unshare --user --map-root-user --net --mount true
      - uses: actions/setup-node@v4
        with:
          # Pushes use the current LTS, and the weekly run uses the oldest Node that is supported.
          node-version: ${{ matrix.node || ((github.event_name == 'push' || github.event_name == 'pull_request') && 26 || 20) }}
      - uses: mamba-org/setup-micromamba@v2
      - run: npm test -- --long ${{ matrix.parts }}
        if: github.event_name == 'push' || github.event_name == 'pull_request'
      - run: npm test -- --all ${{ matrix.parts }} ${{ matrix.weekly }}
        if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: timings-${{ strategy.job-index }}
          path: build/timings/
