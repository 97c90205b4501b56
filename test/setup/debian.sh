#!/bin/bash
# Usage: debian.sh PACKAGE…
# Installs the packages that are missing. Needs root. The tests start their own servers and Docker Engines.
set -euo pipefail

# Suites in two checkouts wait for each other, because apt refuses to run twice. A service must not inherit the lock.
[ -n "${HOLDS_APT_LOCK:-}" ] || HOLDS_APT_LOCK=1 exec flock --close /var/lib/apt bash "$0" "$@"

missing=()
for package in "$@"; do
  state=$(dpkg-query --show --showformat '${db:Status-Status}' "$package" 2>/dev/null || true)
  [ "$state" = installed ] || missing+=("$package")
done
[ ${#missing[@]} -eq 0 ] && exit 0

echo "Installing ${missing[*]} …"
export DEBIAN_FRONTEND=noninteractive
apt-get update -qq
# Do not configure or start Debian's LDAP, Kerberos and nginx services, which would listen on the machine's ports.
debconf-set-selections <<'ANSWERS'
slapd slapd/no_configuration boolean true
krb5-config krb5-config/default_realm string LOCALHOST.INVALID
krb5-config krb5-config/add_servers boolean false
ANSWERS
policy=/usr/sbin/policy-rc.d
if [ ! -e $policy ]; then
  printf '#!/bin/sh\ncase $1 in slapd|krb5-*|nginx) exit 101 ;; esac\nexit 0\n' >$policy
  chmod +x $policy
  trap 'rm -f $policy' EXIT
fi
apt-get install -qq --yes --no-install-recommends "${missing[@]}" >/dev/null
echo "Installed in $SECONDS s."
