# shellcheck shell=sh
# Mounted in /etc/profile.d. Restores the PATH of the image and the task's packages, which /etc/profile has reset.
if [ -n "${SUBMARINE_PATH-}" ]; then
  if [ -n "${SUBMARINE_KERNEL-}" ]; then
    # A session or a script may have activated its own environment since the start.
    _first=${VIRTUAL_ENV:+$VIRTUAL_ENV/bin:}$SUBMARINE_PATH
    case $PATH in "$_first":*) ;; *) PATH=$_first:$PATH ;; esac
    # The image's ~/.profile comes next, and may activate its conda. Bash reads this file again after that.
    : "${BASH_ENV:=/run/submarine/tools/login-path.sh}"
  else
    # The directories that the image's profile has put before those of the system stay first.
    _rest=:$PATH
    _first=${_rest%%:/usr/local/sbin:*}
    _first=${_first%%:/usr/local/bin:*}
    _first=${_first%%:/usr/bin:*}
    PATH=$_first:$SUBMARINE_PATH${_rest#"$_first"}
    PATH=${PATH#:}
  fi
  unset _first _rest
  export PATH
fi
