name: CI
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24, 26]
        stage: [quick, pure, integration, compose, hosts]
    steps:
      - uses: actions/checkout@v6
        with:
          # The rolling upgrade builds earlier releases.
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - if: matrix.stage != 'hosts'
        run: .ci/run ${{ matrix.stage }}
      # Network namespaces need root.
      - if: matrix.stage == 'hosts'
        run: sudo env PATH="$PATH" .ci/run hosts
