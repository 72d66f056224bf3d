#!/bin/bash
# Stands in for Kafka's script, which signals every broker and controller on the host, and does not wait.
mapfile -t pids < <(grep -lszx 'kafka\.Kafka' /proc/[0-9]*/cmdline | cut -d/ -f3)
((${#pids[@]})) || { echo 'No kafka server to stop' && exit 1; }
kill -s "${SIGNAL:-TERM}" "${pids[@]}"
