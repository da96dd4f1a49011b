name: Set up the tests
description: Installs the tests' programs and unpacks the earlier releases, or fails. It needs a container of Debian 12.
inputs:
  programs:
    description: The argument of .ci/programs
    required: true
  releases:
    description: Whether the job needs the earlier releases
    default: "true"
  history:
    description: The URL, with a token, of the repository that has the releases before the first commit
runs:
  using: composite
  steps:
    # Git and Wine refuse folders of another user.
    - run: chown -R root:root "$GITHUB_WORKSPACE" "$HOME"
      shell: bash
    - if: inputs.releases == 'true'
      run: |
        [ -z "$HISTORY" ] || git fetch --quiet --no-tags --no-write-fetch-head "$HISTORY"
        .ci/releases "$RUNNER_TEMP/releases" >> "$GITHUB_ENV"
      shell: bash
      env:
        HISTORY: ${{ inputs.history }}
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
        micromamba-binary-path: /usr/local/bin/micromamba
    - run: .ci/programs "$PROGRAMS" >> "$GITHUB_ENV"
      shell: bash
      env:
        PROGRAMS: ${{ inputs.programs }}
