name: prepare
description: Makes a checkout in the Go container ready for make.

runs:
  using: composite
  steps:
    # The checkout belongs to the runner's user, and the container runs as root.
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    # Debian 12's Node.js is too old for ESLint.
    - uses: actions/setup-node@v5
      with:
        node-version: 26
