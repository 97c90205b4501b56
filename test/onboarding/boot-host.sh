#!/bin/bash
# The first process of a test host: sets up its file systems, then becomes its init. Runs as root in new
# network, mount, PID, UTS and IPC namespaces:   boot-host.sh FOLDER NAME CGROUP systemd|plain BASE
set -euo pipefail
folder=$1 name=$2 cgroup=$3 init=$4 base=$5

# The host gets its own cgroup subtree, which it sees as the root.
for hierarchy in /sys/fs/cgroup /sys/fs/cgroup/*/; do
  [ -e "$hierarchy/cgroup.procs" ] || continue
  mkdir -p "$hierarchy/$cgroup"
  for file in cpuset.cpus cpuset.mems; do
    [ ! -e "$hierarchy/$cgroup/$file" ] || cat "$hierarchy/$file" >"$hierarchy/$cgroup/$file"
  done 2>/dev/null
  echo $$ >"$hierarchy/$cgroup/cgroup.procs"
done
exec unshare --cgroup bash -euo pipefail -c '
folder=$1 name=$2 init=$3 root=$1/root
hostname "$name"
mount --make-rprivate /
mkdir -p "$folder"/{root,upper,work,docker,containerd}
mount -t overlay overlay -o "lowerdir=$4,upperdir=$folder/upper,workdir=$folder/work" "$root"

# Set up the virtual file systems and devices.
mount -t proc proc "$root/proc"
mount -t sysfs sysfs "$root/sys"
mount -t tmpfs -o mode=755 tmpfs "$root/dev"
mkdir "$root"/dev/{pts,shm}
for device in null zero full random urandom tty; do
  touch "$root/dev/$device"
  mount --bind "/dev/$device" "$root/dev/$device"
done
ln -s /proc/self/fd "$root/dev/fd"
ln -s pts/ptmx "$root/dev/ptmx"
mount -t devpts -o newinstance,ptmxmode=0666,mode=620,gid=5 devpts "$root/dev/pts"
mount -t tmpfs tmpfs "$root/dev/shm"
mount -t tmpfs -o mode=755 tmpfs "$root/run"
mount -t tmpfs tmpfs "$root/tmp"
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  mount -t cgroup2 cgroup "$root/sys/fs/cgroup"
else
  mount -t tmpfs -o mode=755 tmpfs "$root/sys/fs/cgroup"
  while read -r _ at type options _; do
    case $type in cgroup | cgroup2) ;; *) continue ;; esac
    mkdir -p "$root$at"
    kind=${at##*/}
    case $kind in systemd) kind=none,name=systemd ;; esac
    if [ "$type" = cgroup2 ]; then mount -t cgroup2 cgroup "$root$at"; else mount -t cgroup -o "$kind" cgroup "$root$at"; fi
  done < <(grep " /sys/fs/cgroup/" /proc/mounts)
fi
# Docker cannot store overlay layers on an overlay file system.
mkdir -p "$root"/var/lib/{docker,containerd}
mount --bind "$folder/docker" "$root/var/lib/docker"
mount --bind "$folder/containerd" "$root/var/lib/containerd"

echo "$name" >"$root/etc/hostname"
printf "127.0.0.1 localhost\n127.0.1.1 %s\n" "$name" >"$root/etc/hosts"
mkdir "$root/run/old"
cp "$folder/first-boot" "$root/run/"
chroot "$root" /run/first-boot
cd "$root"
pivot_root . run/old
exec </dev/null
if [ "$init" = systemd ]; then
  umount -l /run/old
  rmdir /run/old
  exec env -i container=submarine-test PATH=/usr/sbin:/usr/bin:/sbin:/bin /sbin/init
fi
umount -l /run/old
rmdir /run/old
mkdir -p /run/sshd
/usr/sbin/sshd
if [ -e /etc/start-docker ]; then service docker start; fi
# Reap orphaned processes.
exec sh -c "while :; do sleep 1000 & wait; done"
' host "$folder" "$name" "$init" "$base"
