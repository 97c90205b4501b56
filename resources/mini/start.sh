#!/bin/bash
# The entry point of mini-submarine. Its arguments are further options for `submarine agent start`.
# It remains PID 1, because bash reaps the orphaned processes of tasks.
agent= engine=

fail() {
  echo "$*" >&2
  exit 1
}

# Stops in the order of a host that shuts down, within the ten seconds that `docker stop` allows.
stop() {
  trap '' TERM INT
  kill "$agent" 2>/dev/null && wait "$agent"
  kill "$engine" 2>/dev/null && timeout --signal KILL 5 tail --pid "$engine" -s 0.1 -f /dev/null
}
trap stop EXIT
trap 'exit 0' TERM INT

start_engine() {
  # With cgroup v2, only a group without processes can pass its controllers on.
  if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
    mkdir -p /sys/fs/cgroup/agent
    for pid in $(</sys/fs/cgroup/cgroup.procs); do echo "$pid" >/sys/fs/cgroup/agent/cgroup.procs; done 2>/dev/null
    for name in $(</sys/fs/cgroup/cgroup.controllers); do echo "+$name" >/sys/fs/cgroup/cgroup.subtree_control; done
  fi
  mount --make-rshared /
  # The volume retains the engine's subnets. Docker's default ones could collide with the next container's network.
  dockerd --data-root /data/docker --group root --default-address-pool base=10.231.0.0/16,size=24 >/run/dockerd.log 2>&1 &
  engine=$!
  until grep -qs 'API listen on' /run/dockerd.log; do
    kill -0 "$engine" 2>/dev/null || engine_failed
    sleep 0.1
  done
}

engine_failed() {
  tail /run/dockerd.log >&2
  fail "Docker Engine failed inside the container; see its log above. To run tasks without it, omit --privileged."
}

# The agent's own lock relies on process IDs, which other containers cannot see.
exec 9>/data/lock
flock --nonblock 9 || fail "Another container is using this volume. Stop it first, or use another volume."

# Only a privileged container can mount. The empty /run also hides the PID files of an earlier start.
if command -v dockerd >/dev/null && mount -t tmpfs -o mode=755 tmpfs /run 2>/dev/null; then
  echo "Starting Docker Engine. Tasks will run in containers."
  start_engine
else
  echo "Tasks will run as plain processes, with no isolation. Containers need --privileged and an image with Docker Engine."
  set -- --no-docker --process-runtime "$@"
fi
echo "To use the CLI, run: docker exec -it $HOSTNAME submarine login localhost"
export SUBMARINE_WATCHDOG_SECONDS=${SUBMARINE_WATCHDOG_SECONDS:-30}
while true; do
  first=()
  [ -e /data/agent/identity.json ] || first=(--create --cluster-name mini)
  # The name and address are fixed, because each new container has another hostname and IP address.
  submarine agent start --data /data/agent --name mini --advertise localhost:7460 --log-level warn "${first[@]}" "$@" &
  agent=$!
  wait -n
  status=$?
  if [ -n "$engine" ] && ! kill -0 "$engine" 2>/dev/null; then engine_failed; fi
  # The watchdog kills a hung agent. Its tasks would end with the container.
  [ "$status" = 137 ] || exit "$status"
done
