#!/bin/sh
# Usage: run.sh STATE
# Waits until the helper has written the command to the directory STATE, and runs it. The script itself succeeds,
# because an engine would otherwise delete the other tasks of the job before their outputs are saved.
state=$1
trap exit TERM
echo $$ >"$state/runner"
until [ -e "$state/start" ]; do
  [ -e "$state/released" ] && exit 0
  sleep 0.1 2>/dev/null || sleep 1
done
trap : TERM
/bin/sh "$state/start" </dev/null >"$state/o" 2>"$state/e"
code=$?
echo $code >"$state/exit"
# An engine reports a lack of memory only for a container that was killed.
[ $code != 137 ] || exit 137
