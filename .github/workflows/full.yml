name: full

on:
  push:
  pull_request:
  schedule:
    - cron: '17 18 * * 0' # Mondays at 03:17 in Seoul
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    working-directory: full

jobs:
  required:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # Some tests build the last release.
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
          check-latest: true
          cache-dependency-path: '**/go.sum'
      - run: bash .ci/run

  macos:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: macos-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
          check-latest: true
          cache-dependency-path: full/go.sum
      - run: go test ./...

  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        step: [
          crossvet, othergo, harness, system, sql, race, e2e, install, kubernetes, graphql, later,
          portable, seeds-harness, seeds-services, seeds-other, opensearch, collector, bench
        ]
    runs-on: ubuntu-latest
    timeout-minutes: 120 # Each job starts with empty caches.
    container:
      image: golang:1.27-bookworm # The steps install Debian 12's packages, as root.
      # Tests mount small disks and create network namespaces. Others wait until an orphaned process
      # is gone, so the container needs an init process that reaps it.
      options: --privileged --init --shm-size=2g
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      # The directory belongs to the runner's user, so git would reject it.
      - run: git config --system --add safe.directory '*'
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: bash .ci/run ${{ matrix.step }}
