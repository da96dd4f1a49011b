name: Soak
on:
  schedule:
    - cron: "17 2 * * 0" # Sundays
  workflow_dispatch:
  workflow_call:
    inputs:
      fixed-seeds:
        description: Gives fixed seeds to the generators of .ci/test/soak/fixed_seeds.ts
        type: boolean
        default: false
    secrets:
      HISTORY_URL:
        description: See docs/contributing/releasing.md
permissions:
  contents: read
defaults:
  run:
    shell: bash # with pipefail
jobs:
  soak:
    strategy:
      fail-fast: false
      matrix:
        module: [_internal, parser, web, kv, rpc, raft, cache, orm, git, bench, .ci]
        # A job may take six hours.
        include:
          - module: servers --shard=1/3
          - module: servers --shard=2/3
          - module: servers --shard=3/3
          - module: servers --only=node,release,plain
          - module: cloud --shard=1/3
          - module: cloud --shard=2/3
          - module: cloud --shard=3/3
          - module: cloud --only=node,release,plain
    runs-on: ubuntu-latest
    container:
      image: node:22-bookworm
      options: --privileged --init
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # for the previous release's tests
          persist-credentials: false # they would replace those for the old history
      - uses: ./.github/actions/set_up
        with:
          programs: soak
          history: ${{ secrets.HISTORY_URL }}
      - run: npx -y deno@2.9.6 task suites
      - run: npx -y deno@2.9.6 task soak ${{ matrix.module }} ${{ inputs.fixed-seeds && '--fixed-seeds' || '' }} | tee "$RUNNER_TEMP/output"
      - run: npx -y deno@2.9.6 task script .ci/test/check_skips.ts --soak "$RUNNER_TEMP/output"

  # The manual belongs to no module.
  previous-manual:
    runs-on: ubuntu-latest
    container:
      image: node:22-bookworm
      options: --privileged --init
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # for the previous release's examples
          persist-credentials: false # they would replace those for the old history
      - uses: ./.github/actions/set_up
        with:
          programs: tests
          history: ${{ secrets.HISTORY_URL }}
      - run: npx -y deno@2.9.6 task script .ci/compatibility/run.ts --examples | tee "$RUNNER_TEMP/output"
      - run: npx -y deno@2.9.6 task script .ci/test/check_skips.ts "$RUNNER_TEMP/output"

  stages:
    uses: ./.github/workflows/ci.yml
    with:
      full: true
    secrets: inherit
