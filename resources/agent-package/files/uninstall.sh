#!/bin/sh
# Uninstalls the agent. Run it as root. Running tasks are not stopped, and the data and configuration are not deleted.
set -eu
root=${ROOT:-}
if [ -z "$root" ] && dpkg-query -S /usr/lib/submarine/bin/submarine >/dev/null 2>&1; then
  echo "The agent was installed from a Debian package. Run: apt remove submarine-agent" >&2
  exit 1
fi
if [ -z "$root" ] && [ -d /run/systemd/system ]; then
  systemctl disable --now submarine.service 2>/dev/null || true
  rm -f /etc/systemd/system/submarine.service
  systemctl daemon-reload
fi
rm -rf "$root/usr/lib/submarine"
rm -f "$root/usr/local/bin/submarine"
echo "Uninstalled. The data directory ($root/var/lib/submarine) and the configuration ($root/etc/submarine) were not deleted."
sed -n 's/^ *"path": "\(.*\)",$/The store directory \1 was not deleted either./p' "$root/var/lib/submarine/store.json" 2>/dev/null || true
echo "Delete them only after removing the node from its cluster (submarine node remove NAME). This cannot be undone."
