#!/bin/bash
# Usage: unshare --mount --propagation slave bash as-user.sh UID PATH… -- COMMAND…
# Runs a command as a user who can reach each PATH, even below a private directory such as /root. In this mount namespace
# only, such a directory is covered by a public one with the same entries.
set -euo pipefail
shopt -s dotglob nullglob

as_user=(setpriv --reuid "$1" --regid "$1" --clear-groups --pdeathsig KILL)
shift

cover() {
  local entry target
  exec 3<"$1"
  mount --types tmpfs --options mode=755 public "$1"
  for entry in "/proc/$$/fd/3"/*; do
    target=$1/${entry##*/}
    if [ -L "$entry" ]; then
      cp --no-dereference "$entry" "$target"
      continue
    fi
    if [ -d "$entry" ]; then mkdir "$target"; else touch "$target"; fi
    mount --no-canonicalize --rbind "$entry" "$target"
  done
  exec 3<&-
}

reach() {
  if "${as_user[@]}" test -x "$1"; then return; fi
  reach "$(dirname "$1")"
  "${as_user[@]}" test -x "$1" || cover "$1"
}

while [ "$1" != -- ]; do
  reach "$(realpath "$1")"
  shift
done
shift
exec "${as_user[@]}" "$@"
