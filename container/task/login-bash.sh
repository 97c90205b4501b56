# shellcheck shell=bash
# The BASH_ENV of a task on a compute cluster, where login-path.sh cannot be mounted in /etc/profile.d.
if shopt -q login_shell; then
  # shellcheck source=/dev/null
  . "${BASH_SOURCE[0]%/*}/login-path.sh"
fi
