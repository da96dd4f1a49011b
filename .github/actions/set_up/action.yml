name: Set up the tests
description: Installs the tests' programs, or fails. It needs a container of Debian 12.
inputs:
  programs:
    description: The argument of .ci/programs
    required: true
runs:
  using: composite
  steps:
    # Git and Wine refuse folders of another user.
    - run: chown -R root:root "$GITHUB_WORKSPACE" "$HOME"
      shell: bash
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
        micromamba-binary-path: /usr/local/bin/micromamba
    - run: .ci/programs "$PROGRAMS" >> "$GITHUB_ENV"
      shell: bash
      env:
        PROGRAMS: ${{ inputs.programs }}
