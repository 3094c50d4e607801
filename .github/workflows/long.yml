name: Long tests
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v6
        with:
          # The rolling upgrade builds earlier releases.
          fetch-depth: 0
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: npm run test:long

  # The job above skips these, because they need root.
  hosts:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          cache: npm
      - run: npm ci
      - run: .ci/rabbitmq-4 "$RUNNER_TEMP/rabbitmq-4" && sudo .ci/network-tools
      - run: >-
          sudo env PATH="$PATH" REQUIRE_HOSTS=1 RLOG_TEST_RABBITMQ_4="$RUNNER_TEMP/rabbitmq-4"
          npx jest -i --selectProjects hosts
