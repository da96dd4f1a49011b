name: Soak
on:
  schedule:
    - cron: "17 2 * * 0" # Sundays
  workflow_dispatch:
permissions:
  contents: read
jobs:
  soak:
    strategy:
      fail-fast: false
      matrix:
        module: [_internal, parser, web, kv, rpc, raft, cache, orm, git, cloud, bench, .ci]
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # for the previous release's tests
      - uses: actions/setup-node@v4
        with:
          node-version: 22
      - run: npx -y deno@2.9.6 task soak ${{ matrix.module }}

  # The manual belongs to no module.
  previous-manual:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # for the previous release's examples
      - uses: actions/setup-node@v4
        with:
          node-version: 22
      - run: npx -y deno@2.9.6 task script .ci/compatibility/run.ts --examples

  stages:
    uses: ./.github/workflows/ci.yml
    with:
      full: true
