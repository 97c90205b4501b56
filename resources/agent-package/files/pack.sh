#!/bin/sh
# Writes this directory to stdout as an agent archive, so that an installed or unpacked agent can be installed on another
# host. Writes nothing if a file has changed. The same files always give the same bytes, so that an upload can resume.
set -eu
cd "$(dirname "$(readlink -f "$0")")"
sha256sum --check --quiet SHA256SUMS >&2
{ cut -c 67- SHA256SUMS && echo SHA256SUMS; } |
  tar --create --use-compress-program 'gzip -1 --no-name' --files-from - --transform 's,^,submarine-agent/,' \
    --owner 0 --group 0 --numeric-owner --mode u+w,go-w,a+rX --mtime 1985-10-26T08:15:00Z --file -
