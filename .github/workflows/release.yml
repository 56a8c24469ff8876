name: Release

# A tag attaches the built package, the bare module and their checksums to a release.
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/ci.yml

  package:
    needs: tests
    permissions:
      contents: write
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: The tag names the package's version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: npm test package
      - run: npm pack
      - name: Collect the files and the notes
        run: |
          node host/tools/release/notes.mjs "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME" > notes.md
          mkdir assets
          cp metalraft-*.tgz build/metalraft.wasm assets
          cd assets
          sha256sum metalraft* > SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" assets/* --verify-tag --notes-file notes.md
        env:
          GH_TOKEN: ${{ github.token }}
