#!/bin/bash
# Usage: debian-image.sh ARCHIVE
# Writes a Debian root file system with Python and compilers to ARCHIVE, unless it exists. Needs root.
set -euo pipefail
archive=$1
mkdir -p "$(dirname "$archive")"
exec 9>"$archive.lock"
flock 9
[ -e "$archive" ] && exit 0

root=$(mktemp -d /var/tmp/debian-image.XXXXXX)
trap 'rm -rf --one-file-system "$root"' EXIT
chmod 755 "$root"
suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
mirror=$(apt-get indextargets --format '$(REPO_URI) $(RELEASE) $(COMPONENT)' 'Created-By: Packages' |
  awk -v suite="$suite" '$2 == suite && $3 == "main" && !found++ { print $1 }')
debootstrap --variant=minbase "$suite" "$root" "$mirror" >&2
# The image trusts what this machine trusts, which may include the CA of a package mirror.
cp -r /usr/local/share/ca-certificates "$root/usr/local/share/"
DEBIAN_FRONTEND=noninteractive chroot "$root" sh -euc '
echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/unsafe-io
apt-get install -qq --yes --no-install-recommends \
  python-is-python3 python3-pip python3-venv python3-dev gcc g++ make git ca-certificates
# As in the python images, pip may install globally, and apt has no package lists.
rm -rf /usr/lib/python3*/EXTERNALLY-MANAGED /var/lib/apt/lists/* /usr/share/doc/* /usr/share/locale/*
apt-get clean
' >&2
tar --create --numeric-owner --exclude './dev/*' --directory "$root" --file "$archive.partial" .
mv "$archive.partial" "$archive"
