#!/bin/bash
# Runs in the guest, on its second serial port. Each line of input is a script in base64.
stty raw -echo
echo ready
while read -r line; do
  base64 -d <<< "$line" > /run/script
  timeout 50m bash -euo pipefail /run/script < /dev/null > /run/stdout 2> /run/stderr
  code=$?
  echo "done $code $(base64 -w0 /run/stdout) $(tail -c 6000 /run/stderr | base64 -w0)"
done
