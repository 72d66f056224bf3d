# Checks that are too slow for every merge, or whose result can change without a commit.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  CARGO_INCREMENTAL: "0"

jobs:
  soak:
    name: ${{ matrix.shards }}
    strategy:
      fail-fast: false
      matrix:
        # SHARDS in ./test lists them.
        shards:
          - gssapi simulation
          - soak-{1..4}
          - soak-{5..8}
          - soak-{9..12}
          - soak-{13..16}
          - soak-{17..20}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "17"
      # tests/harness/install uses micromamba to install Java 8 for old Kafka releases.
      - uses: mamba-org/setup-micromamba@v2
      - run: ./test setup
      - run: tests/harness/packages soak --sudo
      # The runner has cgroup v2, so the container tests use its engine and a kind cluster.
      - run: kind create cluster --kubeconfig "$RUNNER_TEMP/kubeconfig"
      # The tests of systemd hosts, privileges and the setup need root.
      - run: sudo --preserve-env env "PATH=$PATH" ./test all ${{ matrix.shards }}
        env:
          KRAFT_BRIDGE_TEST_DOCKER_HOST: unix:///var/run/docker.sock
          KRAFT_BRIDGE_TEST_KUBECONFIG: ${{ runner.temp }}/kubeconfig
          KRAFT_BRIDGE_TEST_LOAD_IMAGES: kind load docker-image

  fuzz:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
      # Each run continues from the corpus of the previous one.
      - uses: actions/cache@v4
        with:
          path: tests/fuzz/corpus
          key: fuzz-corpus-${{ github.run_id }}
          restore-keys: fuzz-corpus-
      - run: tests/fuzz/run 180
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: fuzz-artifacts
          path: tests/fuzz/artifacts

  deny:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install
      - uses: taiki-e/install-action@cargo-deny
      - run: cargo deny check
