# Common tasks. The logic is in ./test and packaging/dist, which also work without just.

[private]
default:
    @just --list --unsorted

# Install the system packages, Kafka and ZooKeeper that the tests need
setup:
    ./test setup

# Check formatting, terminology, lints and documentation
check:
    ./test check

# Run the tests that need no JVM, and one real migration
test *FILTER:
    ./test {{ FILTER }}

# Run the tests against real Kafka and ZooKeeper
test-kafka *FILTER:
    ./test kafka {{ FILTER }}

# Run the soak suites, or those whose module path contains FILTER
soak *FILTER:
    ./test soak {{ FILTER }}

# Start a ZooKeeper-mode cluster with traffic on this host, and migrate it online
demo:
    ./test demo

# Regenerate the config, record and RPC fixtures from Kafka's classes
fixtures:
    ./test fixtures

# Build the release archive and its checksums
dist:
    packaging/dist
