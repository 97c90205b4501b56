#!/bin/sh
# Installs or upgrades the agent from this bundle. Run it as root. Set ROOT=/path to install under another directory.
set -eu
here=$(dirname "$(readlink -f "$0")")
root=${ROOT:-}
(cd "$here" && sha256sum --check --quiet SHA256SUMS)
lib=$(readlink -m "$root/usr/lib")/submarine
mkdir -p "$lib" "$root/usr/local/bin" "$root/etc/submarine"
# Copy first, then rename, so that a running agent keeps its files and a partial copy is never started.
rm -rf "$lib.new" "$lib.old"
mkdir "$lib.new"
# A node keeps the whole package, because it passes it on to the hosts that join.
(cd "$here" && cut -c 67- SHA256SUMS | cut -d / -f 1 | sort -u | xargs cp -R -t "$lib.new" SHA256SUMS)
chmod -R a+rX "$lib.new"
# After a power failure, the new files would otherwise be empty.
sync --file-system "$lib.new"
mv "$lib" "$lib.old"
mv "$lib.new" "$lib"
rm -rf "$lib.old"
# With SELinux, a service whose programs lack their label runs with the restrictions of systemd itself.
! command -v restorecon >/dev/null || restorecon -R "$lib" || true
ln -sfn /usr/lib/submarine/bin/submarine "$root/usr/local/bin/submarine"
[ -e "$root/etc/submarine/agent.env" ] || install -m 600 "$here/agent.env" "$root/etc/submarine/agent.env"
if [ -z "$root" ] && [ -d /run/systemd/system ]; then
  install -m 644 "$here/submarine.service" /etc/systemd/system/submarine.service
  systemctl daemon-reload
  systemctl try-restart submarine.service
  echo "Installed. Restore a backup, or set SUBMARINE_FIRST_START in /etc/submarine/agent.env. Then run: systemctl enable --now submarine"
else
  echo "Installed. Restore a backup, or set SUBMARINE_FIRST_START in /etc/submarine/agent.env. Then run: /usr/lib/submarine/bin/supervise &"
  echo "If an agent is already running, stop it. The supervisor then starts the new version."
fi
