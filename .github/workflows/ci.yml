# Lints and plain ./test run on every push. The Kafka tests run on merge.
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
    name: just ${{ matrix.recipe }}
    strategy:
      fail-fast: false
      matrix:
        recipe: [check, test]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.recipe }}
      - uses: taiki-e/install-action@just
      # `just check` also lints the Kerberos build.
      - run: sudo apt-get update -q && sudo apt-get install -yq libkrb5-dev libclang-dev pkg-config
      - run: just ${{ matrix.recipe }}

  kafka:
    name: just test-kafka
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
      - uses: taiki-e/install-action@just
      - run: just setup
      - run: just test-kafka
