name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    env:
      # Only these are set up by hand; any other suite that is missing fails the run.
      GROUNDWORK_SKIP_SUITES: cache-tests,grpc-node,etcd3,sample_databases,compose
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the upgrade tests unpack earlier releases
      - uses: actions/setup-node@v4
        with:
          node-version: 22
      - run: npx -y deno@2.9.6 task suites
      - run: .ci/run

  # The package has not been tried on these systems, so a failure here does not block a change.
  other-systems:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    continue-on-error: true
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 22
      - run: npx -y deno@2.9.6 task install-check --first-use
      - run: npx -y deno@2.9.6 task test
