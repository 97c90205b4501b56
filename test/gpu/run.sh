#!/bin/bash
# Usage: run.sh [CHECK…]
# Runs the suite with a Docker Engine of its own, in a mount and a network namespace. The server's Docker, firewall and
# GPU settings stay as they are. The tasks' image is a copy of the server's python3 and its libraries.
set -euo pipefail
kit=$(dirname "$(realpath "$0")")
fail() {
  echo "error: $1" >&2
  exit 2
}

if [ -z "${SUBMARINE_GPU_DIRECTORY:-}" ]; then
  [ "$(id -u)" = 0 ] || fail 'The suite starts a Docker Engine. Run it as root.'
  [[ $* == bench* ]] || nvidia-smi -L >/dev/null || fail 'nvidia-smi finds no GPU. Install the driver.'
  python3 -c 'import torch' || fail 'python3 has no PyTorch. Activate an environment that has it.'
  SUBMARINE_GPU_DIRECTORY=$(mktemp -d "${TMPDIR:-/var/tmp}/gpu-XXXXXX")
  export SUBMARINE_GPU_DIRECTORY
  trap 'rm -rf --one-file-system "$SUBMARINE_GPU_DIRECTORY"' EXIT
  unshare --mount --net "$0" "$@"
  exit
fi

work=$SUBMARINE_GPU_DIRECTORY
chmod 755 "$work"
python=$(python3 -c 'import sys; print(sys.executable)')
mount --make-rshared /
mount -t tmpfs -o mode=755 run /run
grep -q cgroup /proc/mounts || mount -t cgroup2 none /sys/fs/cgroup
if [ -d "$kit/programs" ]; then
  mkdir /run/programs
  mount --bind "$kit/programs" /run/programs
  export PATH=/run/programs/bin:$PATH
fi
driver=
if nvidia-smi -L >/dev/null 2>&1; then
  driver=$(dirname "$(ldconfig -p | awk '/libcuda\.so\.1 .*64/ && !found++ { print $NF }')")
fi
for program in dockerd ip iptables ${driver:+nvidia-ctk}; do
  command -v "$program" >/dev/null || fail "$program is not installed. Use a pack: npm run test:gpu -- --pack FILE."
done

ip link set lo up
ip link add lab0 type bridge
ip addr add 10.99.0.1/24 dev lab0
ip link set lab0 up
firewall='"iptables": false, "labels": ["submarine.firewall=off"],'
for backend in nft legacy; do
  echo $backend >/run/iptables-backend
  if iptables -t nat -A OUTPUT -m addrtype --dst-type LOCAL -j RETURN 2>/dev/null; then
    iptables -t nat -F OUTPUT
    firewall=
    break
  fi
done

mkdir /run/cdi
[ -z "$driver" ] || nvidia-ctk cdi generate --library-search-path "$driver" --output /run/cdi/nvidia.yaml 2>"$work/cdi.log" ||
  fail "nvidia-ctk failed: $(tail -3 "$work/cdi.log")"
cat >"$work/daemon.json" <<END
{
  $firewall "ip6tables": false, "data-root": "$work/docker", "cdi-spec-dirs": ["/run/cdi"],
  "exec-opts": ["native.cgroupdriver=cgroupfs"], "features": { "containerd-snapshotter": false, "cdi": true }
}
END
DOCKER_INSECURE_NO_IPTABLES_RAW=1 dockerd --config-file "$work/daemon.json" >"$work/dockerd.log" 2>&1 &
# shellcheck disable=SC2064 # $! changes.
trap "kill $! && wait $!" EXIT

"$kit/agent/bin/node" "$kit/suite.ts" "$work" "$python" "$@"
