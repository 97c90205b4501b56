#!/bin/sh
# Usage: emulate-arm64.sh COMMAND…
# Runs a command so that it and its children can start arm64 programs. Since Linux 6.7, a user namespace can have its own
# binfmt_misc, so the machine's is not changed. Older kernels refuse the mount.
# Bytes 16 to 19 of an ELF file: the type is 2 or 3 (a program), and the machine is 183 (AArch64).
rule=':arm64:M:16:\x02\x00\xb7\x00:\xfe\xff\xff\xff:'$(dirname "$(realpath "$0")")/qemu.sh:
exec unshare --user --map-root-user --mount sh -ec '
  mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
  printf %s "$0" >/proc/sys/fs/binfmt_misc/register
  exec "$@"' "$rule" "$@"
