name: ESP-IDF

# Builds the README's door with Espressif's own tools, which the tests only imitate. No release waits for this workflow.
on:
  push:
    branches: [main]
    paths: [firmware/**, host/cli/machine/**, .github/workflows/esp-idf.yml]
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  door:
    strategy:
      fail-fast: false
      matrix:
        idf: [v5.4.1, v6.0.2]
        target: [esp32c3, esp32]
        # The fewest bytes of static RAM that must stay free. On the ESP32-C3, the heap comes from them.
        include:
          - { target: esp32c3, floor: 86016 }
          - { target: esp32, floor: 1024 }
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - name: Write the project, in a repository without a commit
        run: |
          npm run cli -- init ../my-app
          cd ../my-app
          npm install
          npm install --save-dev assemblyscript@0.28
          cp node_modules/metalraft/firmware/examples/door.ts .
          npx metalraft machine project door.ts door --engine wamr --wifi network --wifi-password password
          git init door
      - name: Build it
        working-directory: ../my-app/door
        run: >-
          docker run --rm -v "$PWD:/project" -w /project -u "$UID" -e HOME=/tmp "espressif/idf:${{ matrix.idf }}"
          idf.py set-target ${{ matrix.target }} build
      - name: Enough static RAM is free
        working-directory: ../my-app/door
        # The linker's map has the segment's origin and length, and the end of the static data in it.
        run: |
          segment_end=$(awk '$1 == "dram0_0_seg" { print $2 " + " $3; exit }' build/door.map)
          data_end=$(awk '$2 == "_bss_end" && $3 == "=" { print $1; exit }' build/door.map)
          free=$((${segment_end:?} - ${data_end:?}))
          echo "$free bytes of static RAM are free" | tee -a "$GITHUB_STEP_SUMMARY"
          test "$free" -ge ${{ matrix.floor }}
