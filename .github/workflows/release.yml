name: Release

# A tag attaches the built package to a release. An install from Git would have to build it first.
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
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: The tag names the package's version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: npm test package
      - run: npm pack
      - run: gh release create "$GITHUB_REF_NAME" metalraft-*.tgz --verify-tag --notes "Read CHANGELOG.md before you upgrade."
        env:
          GH_TOKEN: ${{ github.token }}
