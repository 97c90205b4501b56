#!/bin/sh
# Usage: submarine-bootstrap.sh [--kernel NAME]... [--save-lock FILE] -- COMMAND [ARG]...
# Activates each kernel, then runs the command. Exits with 64 for wrong usage and 69 for an unknown kernel (sysexits.h).
# It needs only shell built-ins, so that it works in any image.

# Conda's activation scripts are written for bash.
if [ -z "$BASH_VERSION" ] && [ -x /bin/bash ]; then exec /bin/bash --posix "$0" "$@"; fi
# shellcheck disable=SC3040
if [ -n "$BASH_VERSION" ]; then set +o posix; fi

_roots="/opt/conda /opt/miniconda3 /opt/miniforge3 /opt/anaconda3 ${CONDA_EXE%/bin/*} $MAMBA_ROOT_PREFIX"
_places=/opt/submarine/kernels
for _root in $_roots; do _places="$_places $_root/envs"; done

_find() {
  for _place in $_places; do
    _prefix=$_place/$1
    [ -d "$_prefix" ] && return
  done
  if [ "$1" = base ]; then
    for _prefix in $_roots; do [ -d "$_prefix/conda-meta" ] && return; done
  fi
  for _place in $_places; do
    for _prefix in "$_place"/*; do [ -d "$_prefix" ] && _known="$_known ${_prefix##*/}"; done
  done
  echo "Error: Conda environment $1 not found in the image. Available environments:${_known:- none}." >&2
  exit 69
}

_activate() {
  export PATH="$_prefix/bin:$PATH"
  [ -f "$_prefix/kernel.lock.yml" ] && _locks="$_prefix/kernel.lock.yml $_locks"
  [ -f "$_prefix/pyvenv.cfg" ] && export VIRTUAL_ENV="$_prefix"
  [ -d "$_prefix/conda-meta" ] || return 0
  unset VIRTUAL_ENV PYTHONHOME
  export CONDA_PREFIX="$_prefix" CONDA_DEFAULT_ENV="$SUBMARINE_KERNEL"
  # The output of a script would corrupt protocols such as rsync's.
  for _script in "$_prefix"/etc/conda/activate.d/*.sh; do [ -f "$_script" ] && . "$_script" >&2; done
}

# Prints the lock of the top kernel, and those of the kernels below it as comments.
_print_locks() {
  for _lock in $_locks; do
    while IFS= read -r _line; do printf '%s%s\n' "$_comment" "$_line"; done <"$_lock"
    _comment='# '
  done
}

# A virtual environment is never uploaded. If the command or its script uses one without creating it, the kernel stands in.
_link_venv() {
  _text=$*
  set -f
  for _word in $_text; do case $_word in *.sh) [ -f "$_word" ] && _text="$_text $(cat "$_word")" ;; esac done
  set +f
  case $_text in
  *"-m venv"* | *"uv venv"* | *"virtualenv "*) ;;
  *.venv/bin/*) [ -e .venv ] || ln -s "$VIRTUAL_ENV" .venv ;;
  *[\ /]venv/bin/* | venv/bin/*) [ -e venv ] || ln -s "$VIRTUAL_ENV" venv ;;
  esac
}

while [ $# -gt 2 ]; do
  case $1 in
  --kernel) _find "$2" && export SUBMARINE_KERNEL="$2" && _activate ;;
  --save-lock) _saved=$2 ;;
  *) break ;;
  esac
  shift 2
done
if [ "$1" != -- ] || [ $# -lt 2 ]; then
  echo "Usage: submarine-bootstrap.sh [--kernel NAME]... -- COMMAND [ARG]..." >&2
  exit 64
fi
shift
[ -n "$_saved" ] && [ -n "$_locks" ] && _print_locks >"$_saved"
[ -n "$_saved" ] && [ -n "$VIRTUAL_ENV" ] && [ "${SUBMARINE_NO_HOOKS:-0}" = 0 ] && _link_venv "$@" 2>/dev/null
for _warnings in /opt/submarine/kernels/*/.submarine/warnings; do
  [ -n "$_saved" ] && [ -f "$_warnings" ] && while IFS= read -r _line; do printf '%s\n' "$_line" >&2; done <"$_warnings"
done
# A shell in a session sees the packages that were installed there (session_packages.py).
# shellcheck disable=SC3067 # Dash and BusyBox also have -O.
[ -O /tmp/submarine-session/activate.sh ] && [ -n "$SUBMARINE_PACKAGES" ] && . /tmp/submarine-session/activate.sh
export PATH="$PATH:${0%/*}"
# A login shell restores this (login-path.sh).
export SUBMARINE_PATH="$PATH"
exec "$@"
