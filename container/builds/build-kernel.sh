#!/bin/sh
# Usage: build-kernel.sh NAME
# Installs a kernel's conda packages or finds its Python, and runs kernel_build for the pip packages.
# agent/kinds/environment/build-spec.ts sets the KERNEL_ variables. The kernel's directory may start with the files of an
# earlier build, which can be deleted but not changed.
set -e
prefix=/opt/submarine/kernels/$1
lock=$prefix/kernel.lock.yml
# Downloads are on the kernel's own mount, so that installing them needs only hard links.
work=$prefix/.build
steps=${0%/*}/kernel_build
mkdir -p "$work"
trap 'rm -rf "$work" 2>/dev/null || { chmod -R u+w "$work" && rm -rf "$work"; }' EXIT

certificates=/run/submarine/certificates.pem
export SSL_CERT_FILE=$certificates PIP_CERT=$certificates GIT_SSL_CAINFO=$certificates MAMBA_SSL_VERIFY=$certificates
export REQUESTS_CA_BUNDLE=$certificates GIT_TERMINAL_PROMPT=0 NO_COLOR=1 UV_NO_WRAP=1 UV_PYTHON_DOWNLOADS=never
export MAMBA_ROOT_PREFIX="$work/mamba" CONDA_PKGS_DIRS="$work/packages" XDG_CACHE_HOME="$work/cache" UV_CACHE_DIR="$work/uv"
export PIP_NO_CACHE_DIR=1 PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_NO_INPUT=1 PIP_PROGRESS_BAR=off PIP_RETRIES=2 PIP_USER=0
export KERNEL_PREFIX="$prefix"
# An image can set these for its own environment.
unset UV_PYTHON UV_SYSTEM_PYTHON UV_FROZEN UV_LOCKED UV_NO_SYNC UV_NO_CACHE UV_LINK_MODE UV_COMPILE_BYTECODE
if [ -f /run/secrets/netrc ]; then
  export NETRC=/run/secrets/netrc
  # Git reads only this path.
  ln -s "$NETRC" "$HOME/.netrc" 2>/dev/null || true
fi
if [ -n "$SUBMARINE_MIRROR" ] && [ -z "$KERNEL_MIRROR" ]; then
  uses_cluster_mirror=1
  export NETRC="$work/netrc"
  printf '%s\n' "$SUBMARINE_MIRROR" | sed 's/.*:\(.*\)@\(.*\):.*/machine \2 login task password \1/' >"$NETRC"
  cat /run/secrets/netrc >>"$NETRC" 2>/dev/null || true
fi
uv=/run/submarine/uv
subject=${KERNEL_FILE:+$KERNEL_FILE: }

# kernel_build/python_choice.py writes this file. The choice of an earlier build holds only for the same request.
choice=$work/python-choice
KERNEL_REQUEST=$(printf '%s\n' "$KERNEL_PYTHON,$KERNEL_AS_OF,$KERNEL_CONDA${KERNEL_LOCK:+,lock}" | while read -r line; do printf '%s,' "$line"; done)
KERNEL_IMAGE_PYTHON=$(command -v python3 || true)
export KERNEL_REQUEST KERNEL_IMAGE_PYTHON

# The last line that starts with "Error:" becomes the failure reason.
fail() {
  echo "Error: $subject$*" >&2
  exit 1
}

# say_missing pip|conda reads requirements, and prints them for agent/node/outputs/failure/mirror-misses.ts.
say_missing() {
  sed -n "s/^ *[A-Za-z0-9_].*/Needed from the mirror ($1${version:+, Python $version}${KERNEL_AS_OF:+, as of $KERNEL_AS_OF}): &/p"
}

# Prints the packages that kernel_build adds to a Python from conda-forge: setuptools, and the image's PyTorch.
list_replacements() {
  case $version in 3.[6-9] | 3.1[01]) echo 'setuptools<81' ;; esac
  case $KERNEL_FILE in *.lock) return ;; esac
  "$KERNEL_IMAGE_PYTHON" -Ic 'from importlib.util import find_spec as has
if has("torch"): print(*filter(has, ["torch", "numpy", "torchvision", "torchaudio"]), sep="\n")' || true
}

# Conda packages must be solved together, so all are listed. Without Python, the pip packages cannot be checked either.
list_needs() {
  if [ -n "$chosen" ]; then sed -i "s/^python>=3.6,.*/python=$chosen/" "$work/packages.txt"; fi
  version=$(sed -n 's/^python\(-freethreading\)\{0,1\} *[=>~]*= *\(3\.[0-9]*\).*/\2/p' "$work/packages.txt" | head -n 1)
  # The wheels must suit the Python that is fetched, so a range is narrowed to its first version.
  sed "${version:+s/^python *[>~]=.*/python=$version/}" "$work/packages.txt" | say_missing conda
  {
    printf '%s\n' "$KERNEL_PIP"
    [ -n "$KERNEL_CONDA" ] || list_replacements
    case $KERNEL_FILE in
    *.txt) [ -n "$KERNEL_PIP$KERNEL_CONDA" ] || cat "/code/$KERNEL_FILE" ;;
    *uv.lock) (cd "$(dirname "/code/$KERNEL_FILE")" && $uv export --frozen --offline --no-hashes --no-emit-local) ;;
    esac
    case $KERNEL_FILE in *pyproject.toml | *uv.lock)
      # These are the requirements of the project and of its build backend.
      sed -En '/^(dependencies|requires) *= *\[/ { :more; p; /\] *(#.*)?$/! { n; b more; }; }' "$(dirname "/code/$KERNEL_FILE")/pyproject.toml" |
        grep -o '"[^"]*"' | tr -d '"' | sed '/^uv.build/d; s/^hatchling.*/&\neditables/'
      ;;
    esac
  } 2>/dev/null | say_missing pip
}

explain() {
  if grep -Eq 'Download error|resolve (host|proxy)|not loaded' "$work/log"; then
    fail "Cannot reach a conda channel. Check its name, ask your admin for a mirror," \
      "or use \`submarine environment pack\` on a connected machine."
  fi
  # The solver prints a tree, in which only the leaves are whole sentences.
  cause=$(grep -E 'does not exist|not installable|nothing provides|which conflicts' "$work/log" |
    grep -Ev '(requires|options) *$' | head -n 1)
  if [ -n "$cause" ] && [ -n "$uses_cluster_mirror" ]; then list_needs; fi
  [ -n "$cause" ] || cause=$(grep -Ei 'error|critical' "$work/log" | tail -n 1)
  cause=$(printf '%s' "$cause" | sed 's/^[^A-Za-z0-9_]*//; s/[.;]$//' | cut -c 1-300)
  fail "$cause.${KERNEL_PACK:+ Create the pack again for these packages.}"
}

logged() {
  { "$@" 2>&1 || : >"$work/failed"; } | tee "$work/log"
  if [ -e "$work/failed" ]; then explain; fi
}

# Deletes the files of the earlier build.
start_empty() {
  for entry in "$prefix"/* "$prefix"/.[!.]*; do [ "$entry" = "$work" ] || rm -rf "$entry"; done
}

# conda_install PREFIX PACKAGES, with one package on each line.
conda_install() {
  for micromamba in "$KERNEL_PACK/bin/micromamba" /run/submarine/micromamba "$(command -v micromamba || true)"; do
    if [ -x "$micromamba" ]; then break; fi
  done
  [ -n "$micromamba" ] || fail "These packages need micromamba. Ask your admin to install it on the nodes, or use a pack."
  "$micromamba" --version >/dev/null || fail "Conda packages need an image with glibc, such as Debian or Ubuntu."
  target=$1
  printf '%s\n' "$2" >"$work/packages.txt"
  set -- --yes --no-rc --override-channels --file "$work/packages.txt"
  if [ -n "$KERNEL_PACK" ]; then
    # A pack has the packages of all channels in one.
    sed -i 's/^.*:://' "$work/packages.txt"
    set -- "$@" --offline --channel "file://$KERNEL_PACK/conda"
  elif [ -n "$uses_cluster_mirror" ]; then
    # The mirror has the packages of all public channels in one. The key stays out of the URLs, which conda saves.
    sed -i 's/^[A-Za-z0-9_./-]*:://' "$work/packages.txt"
    # Micromamba would wait for a DNS server to find an IPv6 address of the agent.
    without_dns='env RES_OPTIONS=attempts:0'
    for channel in $KERNEL_CHANNELS; do
      case $channel in *.anaconda.org/* | *.anaconda.com/*) ;; *://*) set -- "$@" --channel "$channel" && without_dns='' ;; esac
    done
    set -- "$@" --channel "$SUBMARINE_API/mirror/conda/conda-forge"
  else
    if [ -n "$KERNEL_MIRROR" ]; then set -- "$@" --channel-alias "$KERNEL_MIRROR"; fi
    for channel in $KERNEL_CHANNELS; do
      if [ -n "$KERNEL_MIRROR" ] && [ "$channel" = defaults ]; then channel=${KERNEL_MIRROR%/}/defaults; fi
      set -- "$@" --channel "$channel"
    done
  fi
  if [ -x "$target/bin/python3" ] && $without_dns "$target/bin/python3" -B "$steps/conda_update.py" "$micromamba" "$@"; then
    return
  fi
  start_empty
  mkdir -p "$target/conda-meta"
  # shellcheck disable=SC2086 # The variable holds the first words of the command.
  logged $without_dns "$micromamba" install --prefix "$target" "$@"
}

# Sets $python to an interpreter of the image that suits the project, or else to one from conda-forge.
find_python() {
  PATH=$PATH:$prefix/python/bin
  python=$(command -v python3 || true)
  if [ -n "$request" ]; then
    [ -x $uv ] || fail "This project needs uv. Ask your admin to install it on the nodes."
    python=$(cd / && $uv python find --no-project --no-config "$request" 2>/dev/null || true)
  fi
  if [ -n "$python" ]; then return; fi
  if [ -n "$KERNEL_NEEDS_PYTHON" ]; then echo "name: $1" >"$lock" && exit 0; fi
  echo "The image has no Python ${request:-3}. Installing it from conda-forge, without the image's packages."
  subject="${KERNEL_PYTHON_FILE:+$KERNEL_PYTHON_FILE: }Cannot install Python ${request:-3}: "
  start_empty
  conda_install "$prefix/python" "$(printf '%s\npip' "$conda_python")"
  python=$prefix/python/bin/python3
}

# The agent stores the files after this script ends, which can take minutes.
finish() { echo "Saving the packages in the cluster" && exit 0; }

quoted() { sed "s/'/''/g; s/.*/  - '&'/"; }

if [ -f "$prefix/.submarine/python-choice" ]; then
  cp "$prefix/.submarine/python-choice" "$choice"
  if [ "$(head -n 1 "$choice")" != "$KERNEL_REQUEST" ]; then rm -f "$choice" && start_empty; fi
fi
chosen=$(sed -n 2p "$choice" 2>/dev/null || true)
request=${chosen:-$KERNEL_PYTHON}
case $request in
[0-9]*t) conda_python=python-freethreading=${request%t} ;;
[0-9a-z]*) conda_python=python=$request ;;
*) conda_python=python$request ;;
esac
# The mirror may have only an older Python. The build checks that one again.
if [ -n "$chosen" ] && [ -n "$uses_cluster_mirror" ]; then
  conda_python="python>=3.6,<=$chosen.99${KERNEL_PYTHON:+,$KERNEL_PYTHON}"
fi
rm -f "$lock"
if [ -z "$KERNEL_CONDA" ]; then
  find_python "$1"
  echo "name: $1" >"$lock"
else
  has_pip=$KERNEL_PIP$KERNEL_INSTALLS
  conda_install "$prefix" "$(printf '%s\n' "$KERNEL_CONDA" ${has_pip:+pip} ${request:+"$conda_python"})"
  {
    echo "name: $1" && echo channels: && printf '%s\n' "$KERNEL_CHANNELS" | quoted
    # shellcheck disable=SC2012 # Conda packages have plain names.
    echo dependencies: && ls "$prefix/conda-meta" | sed -n 's/^\(.*\)-\([^-]*\)-\([^-]*\)\.json$/  - \1=\2=\3/p'
  } >"$lock"
  python=$prefix/bin/python3
  if [ -z "$has_pip" ] && [ ! -x "$python" ]; then finish; fi
  [ -x "$python" ] || fail "Pip packages need Python 3."
fi

# Activation gives the packages that are built from source the compilers of a conda environment.
status=0
/bin/sh "${0%/*}/submarine-bootstrap.sh" ${KERNEL_CONDA:+--kernel "$1"} -- "$python" -B "$steps" || status=$?
if [ $status = 76 ]; then
  start_empty
  rm -rf "$work/empty" "$work/poetry" "$work/tools" "$work/pip"
  exec /bin/sh "$0" "$@"
fi
if [ $status = 75 ] && [ -z "$KERNEL_IS_REPEATED" ]; then
  echo "The earlier build cannot be reused. Installing all packages."
  start_empty
  rm -rf "$work"
  KERNEL_IS_REPEATED=1 exec /bin/sh "$0" "$@"
fi
[ $status = 0 ] || exit $status
finish
