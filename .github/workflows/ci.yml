# The lints, ./test and the exhaustive tests run on every push. The Kafka tests run on merge.
name: CI

on:
  push:
    branches: ["**"]
  pull_request:
  merge_group:
  workflow_call:

permissions:
  contents: read

env:
  CARGO_INCREMENTAL: "0"

jobs:
  fast:
    name: ${{ matrix.command }}
    strategy:
      fail-fast: false
      matrix:
        command: [./test check, ./test, ./test exhaustive]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ strategy.job-index }}
      # `./test check` also lints the Kerberos build.
      - run: sudo apt-get update -q && sudo apt-get install -yq libkrb5-dev libclang-dev pkg-config
      - run: ${{ matrix.command }}

  workflows:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
      - uses: mamba-org/setup-micromamba@v2
      - run: ./test workflows

  kafka:
    name: ./test kafka
    if: github.event_name == 'merge_group' || github.ref == 'refs/heads/main' || github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "17"
      - uses: actions/cache@v4
        with:
          path: ~/.cache/kraft-bridge
          key: kafka-${{ hashFiles('test', 'tests/harness/install', 'tests/harness/src/versions.rs') }}
      - run: ./test setup
      - run: ./test kafka
