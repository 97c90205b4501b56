#!/bin/sh
# Installs the submarine CLI from a cluster, for the current user. The agent fills in its address and key.
# Everything is in functions, so that a partial download does nothing.
set -eu

fail() {
  printf 'error: %s\n' "$1" >&2
  [ $# -lt 2 ] || printf 'hint: %s\n' "$2" >&2
  exit 1
}

download() {
  curl -fsS @CURL_OPTIONS@ -o "$work/$1" '@ORIGIN@/api/v2/cli/'"$1" ||
    fail "Cannot download $1 from @ORIGIN@." "${2:-Copy the command from the console, and run it again.}"
}

# Prints the platform by Node's names, such as linux-x64.
platform() {
  printf '%s-%s' "$(uname -s)" "$(uname -m)" | tr '[:upper:]' '[:lower:]' | sed 's/x86_64/x64/; s/aarch64/arm64/'
}

version_of() {
  "$1" --version 2>/dev/null
}

is_new_enough() {
  "$1" -e 'process.exit(process.versions.node.localeCompare("@MIN_NODE_VERSION@", "en", { numeric: true }) < 0 ? 1 : 0)' 2>/dev/null
}

# Node.js needs this library, which a minimal system lacks.
add_libatomic() {
  download libatomic.so.1 'Install libatomic, then run this command again.'
  mkdir -p "$directory/lib"
  mv "$work/libatomic.so.1" "$directory/lib"
}

# Leaves a working Node.js in $work/node: the cluster's if it runs here, or else this computer's.
find_node() {
  if [ "$(platform)" = '@NODE_PLATFORM@' ]; then
    export LD_LIBRARY_PATH="$directory/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
    if [ ! -L "$directory/node" ] && [ "$(version_of "$directory/node")" = '@NODE_VERSION@' ]; then
      ln "$directory/node" "$work/node" 2>/dev/null && return
    fi
    echo 'Downloading Node.js @NODE_VERSION@ ...'
    download node
    chmod 755 "$work/node"
    case $("$work/node" --version 2>&1) in *libatomic*) add_libatomic ;; esac
    version_of "$work/node" >/dev/null && return
    rm "$work/node"
  fi
  needed="The CLI needs Node.js @MIN_NODE_VERSION@ or newer"
  remedy="The cluster's Node.js (@NODE_PLATFORM@) does not run on this computer. Install Node.js, then run this command again."
  node=$(command -v node) || fail "$needed, but node is not on your PATH." "$remedy"
  is_new_enough "$node" || fail "$needed, but $node is $(version_of "$node")." "$remedy"
  ln -s "$("$node" -p process.execPath)" "$work/node"
}

write_launcher() {
  cat >"$work/submarine" <<END
#!/bin/sh
directory='$(printf '%s' "$directory" | sed "s/'/'\\\\''/g")'
node=\$directory/node
[ -x "\$node" ] || node=node
[ ! -d "\$directory/lib" ] || export LD_LIBRARY_PATH="\$directory/lib\${LD_LIBRARY_PATH:+:\$LD_LIBRARY_PATH}"
# Under sudo, root must not read or write the user's cache.
# The cache holds code, and other users may be able to write to XDG_CACHE_HOME.
[ ! -O "\${HOME:-}" ] || export NODE_COMPILE_CACHE="\$HOME/.cache/submarine/compiled"
exec "\$node" "\$directory/submarine.mjs" "\$@"
END
  chmod 755 "$work/submarine"
}

explain_path() {
  found=$(command -v submarine) || found=
  [ "$found" != "$bin/submarine" ] || return 0
  if [ -n "$found" ]; then
    printf '\nAnother submarine, %s, comes first on your PATH. To use the new one, run:\n' "$found"
  else
    printf '\n%s is not on your PATH. To add it, run:\n' "$bin"
  fi
  line='export PATH="$HOME/.local/bin:$PATH"'
  case ${SHELL:-} in
    */fish) echo '  fish_add_path --move ~/.local/bin' && return ;;
    */zsh) profile=.zshrc ;;
    */bash) [ "$(uname -s)" = Darwin ] && profile=.bash_profile || profile=.bashrc ;;
    *) profile=.profile ;;
  esac
  printf "  echo '%s' >> ~/%s\n  %s\n" "$line" "$profile" "$line"
}

main() {
  directory=${XDG_DATA_HOME:-$HOME/.local/share}/submarine
  bin=$HOME/.local/bin
  mkdir -p "$directory" "$bin"
  # An earlier installation is replaced only after the new one has run.
  work=$(mktemp -d "$directory/install.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  trap 'exit 130' HUP INT TERM
  download submarine.mjs 'If the agent runs from source, run `npm run build` on its host.'
  find_node
  version=$("$work/node" "$work/submarine.mjs" --version)
  write_launcher
  [ "$work/node" -ef "$directory/node" ] || mv -f "$work/node" "$directory/node"
  mv -f "$work/submarine.mjs" "$directory/submarine.mjs"
  mv -f "$work/submarine" "$bin/submarine"
  printf 'Installed submarine %s in %s.\n' "$version" "$bin"
  "$bin/submarine" context add '@ORIGIN@' --trust-fingerprint @CA_SHA256@
  explain_path
}

main </dev/null
