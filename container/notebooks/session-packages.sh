# Activates the session's virtual environment. The editor starts without it if the user's files make this fail or hang.
# $python is the editor's own Python, for an image that has none.
# shellcheck shell=sh disable=SC2154
timeout=$(command -v timeout)
if ${timeout:+$timeout 60} "$(command -v python3 || echo "$python")" -B "${0%/*}/session_packages.py"; then
  . /tmp/submarine-session/activate.sh
else
  echo "Warning: The packages in $SUBMARINE_PACKAGES are not available. Check for a full volume, or delete that directory." >&2
fi
