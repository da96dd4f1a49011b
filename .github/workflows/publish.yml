name: Publish
on:
  release:
    types: [published]
concurrency: publish
permissions:
  contents: read
defaults:
  run:
    shell: bash # with pipefail
jobs:
  # Neither publication can be undone, so all that can fail comes before both.
  # The soak includes CI in full, and the previous release's tests.
  soak:
    uses: ./.github/workflows/soak.yml
    with:
      fixed-seeds: true

  check:
    runs-on: ubuntu-latest
    container:
      image: node:24-bookworm
      options: --privileged --init
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/set_up
        with:
          programs: install-check
          releases: false
      - name: Check that the tag names the package's version
        run: test "${GITHUB_REF_NAME#v}" = "$(node -p 'require("./package.json").version')"
      - name: Check that JSR answers, so that the tarball has Deno's own @std
        run: test -z "$(npx -y deno@2.9.6 run -A .ci/std.ts || echo failed)"
      - name: Pack, with the repository that npm requires for provenance
        run: |
          npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
          npx -y deno@2.9.6 task pack
          git checkout package.json
      - run: npx -y deno@2.9.6 task install-check --tarball="$(ls ./*.tgz)" | tee "$RUNNER_TEMP/output"
      - run: npx -y deno@2.9.6 task script .ci/test/check_skips.ts "$RUNNER_TEMP/output"
      - run: npx -y deno@2.9.6 task jsr && cd dist/jsr && npx -y deno@2.9.6 publish --dry-run
      - uses: actions/upload-artifact@v4
        with:
          name: tarball
          path: "*.tgz"
          if-no-files-found: error

  # Two registries have no common transaction. So JSR's permission is checked before anything is
  # written, each publication is tried five times whatever the other registry has answered, and a
  # version that is there already is left alone: running the job again completes the release.
  publish:
    needs: [soak, check]
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: read
      id-token: write # both registries know this workflow as a trusted publisher
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - uses: actions/download-artifact@v4
        with:
          name: tarball
          path: ${{ runner.temp }}/tarball
      - run: bash .ci/release "$RUNNER_TEMP"/tarball/*.tgz
