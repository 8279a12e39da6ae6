#!/usr/bin/env bash
# Runs the block `grpcurl-volumes` of the manual unchanged, line by line; the first line that fails
# ends it. Arguments: the page.
set -euo pipefail
count=0
while IFS= read -r line; do
  count=$((count + 1))
  bash -c "$line" || { echo "failed: $line"; exit 1; }
done < <(sed -n '/^<!-- test: grpcurl-volumes -->$/,/^```$/p' "$1" | grep '^grpcurl ')
echo "examples: $count"
[ "$count" -ge 12 ]
