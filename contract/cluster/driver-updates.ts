// An update replaces the NVIDIA driver's libraries, but not its loaded kernel module. GPU tasks then fail until a reboot.
import { message } from '../messages/cluster.ts'

/**
 * A shell script that prints `updater=NAME` if a service would update the NVIDIA driver by itself. The checks before an
 * installation and the doctor both run it. unattended-upgrades matches its patterns at the start of a package's name.
 */
export const driverUpdatesScript = `
    enabled() { systemctl is-enabled --quiet "$1" 2>/dev/null; }
    if command -v unattended-upgrade >/dev/null; then
      all=1 days=0
      eval "$(apt-config shell all APT::Periodic::Enable days APT::Periodic::Unattended-Upgrade)"
      [ ! -d /run/systemd/system ] || enabled apt-daily-upgrade.timer || all=0
      excluded=$(apt-config dump --no-empty --format '%v%n' Unattended-Upgrade::Package-Blacklist | paste -sd '|')
      [ "$all" != 0 ] && [ "$days" != 0 ] &&
        dpkg-query --show --showformat '\${db:Status-Abbrev}\${Package}\\n' | sed -n 's/^ii //p' |
        grep -E '^(libnvidia-(compute|ml1)|nvidia-(driver|utils))' | grep -Eqv "^(\${excluded:-$})" &&
        echo updater=unattended-upgrades
    elif rpm -qa 2>/dev/null | grep -Eq '^(nvidia-driver|xorg-x11-drv-nvidia)'; then
      grep -Eqis '^apply_updates *= *(yes|true|on|1)' /etc/dnf/automatic.conf && applies=yes
      { enabled dnf-automatic-install.timer || { [ -n "$applies" ] && { enabled dnf-automatic.timer || enabled dnf5-automatic.timer; }; }; } &&
        ! grep -Eqs '^(exclude.*|name *=.*|[^#= ]*)nvidia' /etc/dnf/automatic.conf /etc/dnf/dnf.conf /etc/dnf/plugins/versionlock.list /etc/dnf/versionlock.toml &&
        echo updater=dnf-automatic
    fi
    true`

const exclusions = {
  'unattended-upgrades': {
    line: 'Unattended-Upgrade::Package-Blacklist { "nvidia-"; "libnvidia-"; };',
    file: '/etc/apt/apt.conf.d/50unattended-upgrades',
  },
  'dnf-automatic': { line: 'excludepkgs=*nvidia*', file: '/etc/dnf/automatic.conf [base]' },
}

/** Returns the warning and its remedy for the output of `driverUpdatesScript`, or undefined if no service updates the driver. */
export function driverUpdatesWarning(output: string) {
  const [updater, exclusion] =
    Object.entries(exclusions).find(([name]) => output.includes(`updater=${name}`)) ?? []
  if (!updater || !exclusion) return undefined
  return {
    text: message('upkeep.driver_updates', { updater }),
    fix: message('upkeep.exclude_driver', exclusion),
  }
}
