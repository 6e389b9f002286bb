# Tries the packages every night. This boots machines with systemd, which the container of nightly.yml does not allow.
name: packages

on:
  schedule:
    - cron: '47 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  packages:
    # Forks run it only on request.
    if: github.repository == 'ringcache/ringcache' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # it upgrades from the last release's package
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
      - run: |
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends bubblewrap busybox-static debian-archive-keyring mmdebstrap \
            redis-tools rpm skopeo strace systemd-container umoci
      - run: make dist PLATFORMS=linux/amd64
      - run: |
          sudo git config --system --add safe.directory "$GITHUB_WORKSPACE"
          sudo env "PATH=$PATH" make try-packages
