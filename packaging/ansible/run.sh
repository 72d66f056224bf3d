#!/bin/sh
# Runs its arguments as root on $KRAFT_BRIDGE_HOST of $KRAFT_BRIDGE_INVENTORY, and passes on stdin and stdout.
# $KRAFT_BRIDGE_DIRECTORY contains run.yml.
#
# The command and its input travel as one script, so Ansible neither evaluates nor logs them.
set -eu
KRAFT_BRIDGE_WORK=$(mktemp -d "$KRAFT_BRIDGE_DIRECTORY/XXXXXX")
export KRAFT_BRIDGE_WORK
trap 'rm -rf "$KRAFT_BRIDGE_WORK"' EXIT
{
  # shellcheck disable=SC2016
  printf '#!/bin/sh\nout=$(tail -n +3 "$0" | %s) || exit; echo; printf "%%s\\n" "$out" | base64 -w0; exit\n' "$*"
  cat
} >"$KRAFT_BRIDGE_WORK/script"
# The files that it writes show its result.
ansible-playbook -i "$KRAFT_BRIDGE_INVENTORY" --limit "${KRAFT_BRIDGE_HOST:?}" "$KRAFT_BRIDGE_DIRECTORY/run.yml" \
  </dev/null >"$KRAFT_BRIDGE_WORK/log" 2>&1 || true
if [ -s "$KRAFT_BRIDGE_WORK/output" ]; then
  base64 -d "$KRAFT_BRIDGE_WORK/output"
else
  cat "$KRAFT_BRIDGE_WORK/error" >&2 2>/dev/null || tail -n 15 "$KRAFT_BRIDGE_WORK/log" >&2
  exit 1
fi
