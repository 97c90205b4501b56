#!/bin/bash
# One boot of a server, in a new mount namespace. Usage: boot.sh DIRECTORY
# Mounts DIRECTORY/*.img, and prints the ID of the server's first process. The power fails when stdin is closed.
set -e
cd "$1"
for image in *.img; do mount -o loop,discard "$image" "${image%.img}"; done
cat /proc/sys/kernel/random/uuid >boot_id

# The kernel kills all processes of a PID namespace when the first one exits.
unshare --mount --pid --fork bash -ec '
  read -r pid _ </proc/self/stat
  mount -t proc proc /proc
  mount -t tmpfs -o mode=755 tmpfs /run
  mount --bind boot_id /proc/sys/kernel/random/boot_id
  mount --make-rshared /
  echo "$pid"
  cat
  exit'

# EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH discards the writes that have not reached the disk.
for image in *.img; do
  # On a plain directory, the call would shut down the file system of this machine.
  mountpoint --quiet "${image%.img}"
  python3 -c '
import fcntl, os, struct, sys
fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587D, struct.pack("I", 2))' "${image%.img}"
  umount "${image%.img}"
done
