#!/bin/bash
# Usage: in-scratch.sh DIRECTORY COMMAND
# Runs a line of Bash so that its temporary files and new cache entries are in DIRECTORY. Only root can redirect /tmp and
# the caches. The mounts are in a new namespace, so they end with its last process.
set -euo pipefail
scratch=$1 command=$2

if [ $# -eq 2 ]; then
  mkdir -m 1777 "$scratch"/{tmp,var,var/tmp}
  unshare --mount true 2>/dev/null && exec unshare --mount --propagation private bash "$0" "$@" unshared
  TMPDIR=$scratch/tmp exec bash -c "$command"
fi

for cache in "$PWD/node_modules/.cache" ~/.cache ~/.npm ~/.m2 ~/go/pkg; do
  layer=$(mktemp -d "$scratch/cache.XXXXXX")
  mkdir -p "$cache" "$layer"/{upper,work}
  mount -t overlay -o "volatile,lowerdir=$cache,upperdir=$layer/upper,workdir=$layer/work" overlay "$cache" ||
    echo "Warning: New files in $cache will not be deleted."
done
# /var/tmp is last, because it contains the scratch directory.
for directory in /tmp /var/tmp; do
  if [[ $PWD == "$directory"/* ]]; then
    mkdir -p "$scratch$PWD"
    mount --rbind "$PWD" "$scratch$PWD"
  fi
  mount --rbind "$scratch$directory" "$directory"
done
cd "$PWD"
export TMPDIR=/tmp CONDA_PKGS_DIRS=/var/tmp/conda-packages SUBMARINE_TEST_CACHE=/var/tmp/submarine-tests
exec bash -c "$command"
