#!/bin/bash
# Stands in for Kafka's script.
exec "${0/kafka-storage/kafka-run-class}" kafka.tools.StorageTool "$@"
