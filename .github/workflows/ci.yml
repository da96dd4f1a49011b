name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      full:
        description: Leave nothing out, as for a release
        type: boolean
permissions:
  contents: read
jobs:
  linux:
    name: ${{ matrix.stage }} ${{ matrix.shard }}
    strategy:
      fail-fast: false
      matrix:
        stage: [install-check, test-node, test, conformance, ok]
        include:
          - { stage: e2e, shard: 1/3 }
          - { stage: e2e, shard: 2/3 }
          - { stage: e2e, shard: 3/3 }
    runs-on: ubuntu-latest
    # The tests compare with Debian 12's programs, and some make namespaces and mounts.
    container:
      image: node:22-bookworm
      options: --privileged --init
    timeout-minutes: 60
    env:
      GROUNDWORK_STRICT: "1"
      GROUNDWORK_FULL: ${{ inputs.full && '1' || '' }}
      GROUNDWORK_SHARD: ${{ matrix.shard }}
      # Only these are set up by hand; any other suite that is missing fails the run.
      GROUNDWORK_SKIP_SUITES: cache-tests,grpc-node,etcd3,sample_databases,compose
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/set_up
        with:
          programs: ${{ matrix.stage == 'install-check' && 'install-check' || 'tests' }}
      - run: npx -y deno@2.9.6 task suites
      - run: .ci/run ${{ matrix.stage }}

  # The package has not been tried on these systems, so a failure here does not block a change.
  other-systems:
    # A timeout would cancel a release, in spite of `continue-on-error`.
    if: ${{ !inputs.full }}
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
      - run: npx -y deno@2.9.6 task test .
