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
    # The image of Ubuntu 26.04 has no conda, with which .ci/run installs RabbitMQ 4.
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        stage: [quick, pure, integration, compose, hosts]
    steps:
      - uses: actions/checkout@v6
        with:
          # The rolling upgrade builds earlier releases.
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      # Without root, .ci/run can neither refresh apt's lists nor install these packages, and would skip
      # tests.
      - run: sudo apt-get update && sudo apt-get install --yes python3-requests python3-amqp
      - if: matrix.stage != 'hosts'
        run: .ci/run ${{ matrix.stage }}
      # Network namespaces need root.
      - if: matrix.stage == 'hosts'
        run: sudo env PATH="$PATH" .ci/run hosts
