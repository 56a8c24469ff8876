name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "43 3 * * *"
  workflow_dispatch:
  # A release waits for all jobs. They see the event of its tag, which is a push.
  workflow_call:

permissions:
  contents: read

# A new push cancels the run of the push before it.
concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  portable:
    strategy:
      fail-fast: false
      matrix:
        # A release does not wait for macOS and Windows, where this job has never run. Add them once it passes there.
        os: ${{ fromJSON(github.ref_type == 'tag' && '["ubuntu-latest"]' || '["ubuntu-latest", "macos-latest", "windows-latest"]') }}
        node: [26]
        include: [{ os: ubuntu-latest, node: 20 }]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
      - run: npm test -- --portable

  listed:
    runs-on: ubuntu-latest
    # The job below explains this container.
    container:
      image: rust:1-bookworm
      options: --init --privileged --tmpfs /dev/shm:rw,exec,size=6g
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v7
        with:
          node-version: 20
      - run: bash .ci/run

  # Together with the portable tier, these jobs are `npm run test:all`. They run nightly, on request, and for a tag.
  all:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag'
    strategy:
      fail-fast: false
      matrix:
        include:
          - { parts: firmware spec vitest --shard=1/3, node: 26 }
          - { parts: firmware spec vitest --shard=2/3, node: 26 }
          - { parts: firmware spec vitest --shard=3/3, node: 26 }
          - { parts: wamr firmware firmware-c boards fuzz-targets guide upgrade }
          - { parts: campaign etcd kubernetes windows frameworks tools tsc }
          - { parts: runtimes replicas package site explorer wine arm64 power-cuts }
    runs-on: ubuntu-latest
    # The tests install Debian's packages, as root. This image also has cargo, which fetches the firmware's C dependencies.
    container:
      image: rust:1-bookworm
      # Some tests create namespaces, which needs privileges. The tests keep their files in /dev/shm, where Docker's default has only
      # 64 MiB and forbids programs. The power cuts need the host's loop devices.
      options: --init --privileged --tmpfs /dev/shm:rw,exec,size=6g --volume /dev:/dev
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          # The test of upgrades builds the previous release.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Namespaces work, so no test is skipped for lack of them
        run: unshare --user --map-root-user --net --mount true
      - uses: actions/setup-node@v7
        with:
          # The part `runtimes` starts the newer releases of Node from the oldest.
          node-version: ${{ matrix.node || 20 }}
      - run: apt-get update && apt-get install -y --no-install-recommends python3-pip
      - uses: mamba-org/setup-micromamba@v3
      - run: npm test -- --all ${{ matrix.parts }}
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: timings-${{ strategy.job-index }}
          path: build/timings/

  # Each night has seeds of its own. A failure prints the command that repeats it.
  replicas:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: npm run sim -- --host --replicas --campaign --minutes 60 --jobs 4 --share $((GITHUB_RUN_NUMBER % 100000))
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: replica-failures
          path: sim-failures/

  boards:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    # Its cargo fetches the firmware's C dependencies.
    container: rust:1-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: npm run sim:boards -- --minutes 30 --jobs 4 --seed $((GITHUB_RUN_NUMBER * 1000000))
