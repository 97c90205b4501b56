#!/bin/bash
# Builds the Debian base system for test hosts once, from the local package sources, and prints its directory.
# Each host uses it as the lower layer of its root file system.
set -euo pipefail
packages=openssh-server,sudo,iproute2,procps,docker.io,iptables,systemd,systemd-sysv,dbus,libstdc++6
cache=${SUBMARINE_TEST_CACHE:-/var/cache/submarine-tests}
suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
base=$cache/$suite-$(sha256sum "$0" | cut -c 1-12)
mkdir -p "$cache"
exec 9>"$cache/lock"
flock 9
if [ ! -e "$base" ]; then
  mirror=$(apt-get indextargets --format '$(REPO_URI) $(RELEASE) $(COMPONENT)' 'Created-By: Packages' |
    awk -v suite="$suite" '$2 == suite && $3 == "main" { print $1; exit }')
  rm -rf "$cache/making"
  # Retry after a temporary mirror error.
  for attempt in 1 2 3; do
    debootstrap --variant=minbase --include="$packages" "$suite" "$cache/making" "$mirror" >"$cache/log" 2>&1 && break
    [ $attempt -lt 3 ] || { tail -n 20 "$cache/log" >&2; exit 1; }
    rm -rf "$cache/making"
  done
  chroot "$cache/making" sh -eu <<'INSIDE'
rm -rf /var/cache/apt/archives/*.deb /etc/ssh/ssh_host_*
# lab has sudo with a password, ops has it without one, and guest has no sudo.
useradd --create-home --shell /bin/bash --groups sudo lab
useradd --create-home --shell /bin/bash ops
useradd --create-home --shell /bin/sh guest
printf 'lab:bare-metal\nops:bare-metal\nguest:bare-metal\n' | chpasswd
echo 'ops ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ops
INSIDE
  mv "$cache/making" "$base"
fi
echo "$base"
