name: CI

on:
  push:
  pull_request:
  schedule:
    - cron: '17 18 * * 0' # Mondays at 03:17 in Seoul
  workflow_dispatch:

permissions:
  contents: read

jobs:
  root:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
          check-latest: true
          cache-dependency-path: |
            go.sum
            test/checks/go.sum
      - run: bash .ci/run root
      - run: docker build .

  macos:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: '1.27'
          check-latest: true
      - run: go test ./...
      - run: go run ./maelstrom check
        if: ${{ !cancelled() }} # A failed test must not hide this result for a week.

  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        step: [system, browser, clients, bench]
    runs-on: ubuntu-latest
    timeout-minutes: 45
    container:
      image: golang:1.27-bookworm
      options: --privileged --init # Tests mount a small disk, and wait until orphans are gone.
    steps:
      - uses: actions/checkout@v6
      # The directory belongs to the runner's user, so git would reject it.
      - run: git config --system --add safe.directory '*'
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: bash .ci/run ${{ matrix.step }}
