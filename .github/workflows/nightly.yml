# What takes too long for every merge, and what can fail without a change to the code.
name: nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    name: ${{ matrix.name }}
    # Forks run it only on request.
    if: github.repository == 'ringcache/ringcache' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 330
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: long-tests
            make: test-long
          - name: check
            make: check
          - name: simulator
            make: sim FOR=2h
          - name: mutants
            make: mutants
          - name: vulnerabilities
            make: vulncheck
          - name: site
            make: site
          # The event loops rely on some of the runtime's ways (internal/transport/poller).
          - name: newest-go
            make: test-all
            image: golang:bookworm
    # As in ci.yml.
    container:
      image: ${{ matrix.image || 'golang:1.27-bookworm' }}
      options: --init --shm-size 2g --security-opt seccomp=unconfined
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build earlier releases
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: make ${{ matrix.make }}
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs-${{ matrix.name }}
          path: bin/*.log
          if-no-files-found: ignore
