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
          - module: servers --only=node,plain
          - module: cloud --shard=1/3
          - module: cloud --shard=2/3
          - module: cloud --shard=3/3
          - module: cloud --only=node,plain
    runs-on: ubuntu-latest
    container:
      image: node:22-bookworm
      options: --privileged --init
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/set_up
        with:
          programs: soak
      - run: npx -y deno@2.9.6 task suites
      - run: npx -y deno@2.9.6 task soak ${{ matrix.module }} ${{ inputs.fixed-seeds && '--fixed-seeds' || '' }} | tee "$RUNNER_TEMP/output"
      - run: npx -y deno@2.9.6 task script .ci/test/check_skips.ts --soak "$RUNNER_TEMP/output"

  stages:
    uses: ./.github/workflows/ci.yml
    with:
      full: true
