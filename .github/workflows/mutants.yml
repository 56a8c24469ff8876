name: Mutants

on:
  schedule:
    - cron: "43 3 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # A job fails if a mutant survives. Otherwise its summary is the report that docs/evidence/ would get.
  mutants:
    strategy:
      fail-fast: false
      matrix:
        piece: [mutants, host-mutants]
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 20
      - run: npm run evidence -- ${{ matrix.piece }} --jobs "$(nproc)"
      - run: cat docs/evidence/${{ matrix.piece }}*.md >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: ${{ matrix.piece }}
          path: |
            docs/evidence/${{ matrix.piece }}*.md
            build/evidence/
