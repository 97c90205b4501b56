#!/bin/sh
# Runs an arm64 program with Debian's arm64 libraries. The default CPU has pointer authentication, which is slow to emulate.
exec /usr/bin/qemu-aarch64 -L /usr/aarch64-linux-gnu -cpu neoverse-n1 "$@"
