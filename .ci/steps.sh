# Functions shared by the scripts in .ci/. Time limits are whole minutes, such as 15m.
# shellcheck shell=bash
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit

install=(node --input-type=module -e 'import("./cli/install.js").then(({ ensureInstalled }) => ensureInstalled())')

# run_suites SCRIPT ARGUMENT…: becomes the runner of the suites.
run_suites() {
  "${install[@]}" && exec node cli/pinned-node.js test/full/main.ts "$@"
}

# deadline LIMIT: sets the time limit for all steps together.
deadline() {
  total=$((${1%m} * 60))
}

# step NAME LIMIT COMMAND…: runs the command within its limit, prints its duration, and exits if it fails.
step() {
  local name=$1 limit=$((${2%m} * 60)) started=$SECONDS code=0
  shift 2
  local left=$((total > SECONDS ? total - SECONDS : 1))
  echo "=== $name"
  timeout --kill-after=30s "$((limit < left ? limit : left))s" "$@" || code=$?
  echo "=== $name: $([ $code -eq 0 ] && echo passed || echo "failed ($code)") after $((SECONDS - started)) s"
  [ $code -eq 0 ] || exit $code
}

finish() {
  echo "=== all passed after $SECONDS s"
}
