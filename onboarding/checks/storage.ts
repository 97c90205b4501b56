import { isStorePath } from '../../contract/cluster/store-path.ts'
import { message } from '../../contract/messages/hosts.ts'
import type { Finding, Probe } from './check.ts'
import { factsOf, size } from './facts.ts'

const data = '/var/lib/submarine'

/** The reasons not to use a directory, and the commands that remove them. `at` is the path at fault. */
const fixes = {
  unmounted: (at: string) => `mount ${at}`,
  noParent: (at: string) => `mkdir -p ${at}`,
  unsupported: () => null,
  notEmpty: () => null,
  otherNode: (at: string) => `rm -r ${at}`,
  owned: (at: string) => `chown root ${at} && chmod 1777 ${at}`,
  writable: (at: string) => `chmod +t ${at}`,
  temporary: () => null,
  notAtBoot: () => null,
}
type Obstacle = keyof typeof fixes
/** An admin who names the directory may know better. */
const advisory: readonly Obstacle[] = ['temporary', 'notAtBoot']

interface Candidate {
  readonly path: string
  readonly free: number
  readonly device: string
  readonly obstacle: Obstacle | undefined
  readonly at: string
}

/** `describe NAME DIR` prints `NAME=DIR FREE_KIB DEVICE [OBSTACLE PATH]`. A new directory is on its parent's disk. */
const functions = `
    existing() { at=$1; while [ ! -e "$at" ]; do at=$(dirname "$at"); done; readlink -f "$at"; }
    obstacle() {
      at=$(existing "$1")
      point=$(findmnt -rno TARGET -T "$at" | tail -n 1)
      for one in $(findmnt --fstab -rno TARGET); do
        case $1/ in "$one"/*) mountpoint -q "$one" || { echo "unmounted $one"; return; } ;; esac
      done
      [ -d "$(dirname "$1")" ] || { echo "noParent $(dirname "$1")"; return; }
      kind=$(findmnt -rno FSTYPE,OPTIONS -T "$at" | tail -n 1)
      case $kind in
        *noexec*) echo "unsupported $point"; return ;;
        'ext4 rw'* | 'xfs rw'* | 'btrfs rw'* | 'zfs rw'*) ;;
        *) echo "unsupported $point"; return ;;
      esac
      if ls -A "$1" 2>/dev/null | grep -qv '^lost+found$\\|^submarine-store.id'; then
        if [ -e "$1/submarine-store.id" ]; then echo "otherNode $1"; else echo "notEmpty $1"; fi
        return
      fi
      while [ "$at" != / ]; do
        [ "$(stat -c %u "$at")" = 0 ] || { echo "owned $at"; return; }
        [ -z "$(find "$at" -maxdepth 0 -perm /022 ! -perm -1000)" ] || { echo "writable $at"; return; }
        at=$(dirname "$at")
      done
      entry=$(findmnt --fstab -rno SOURCE,OPTIONS -M "$point")
      case "$entry $(ls "$point"/DATALOSS_WARNING_README.txt 2>/dev/null)" in
        *azure_resource* | *comment=cloudconfig* | *DATALOSS*) echo "temporary $point"; return ;;
      esac
      case $entry in *x-systemd.automount*) return ;; '' | *noauto*) ;; *) return ;; esac
      [ "$point" = / ] || [ "\${kind%% *}" = zfs ] ||
        systemctl is-enabled "$point" 2>/dev/null | grep -qx enabled || echo "notAtBoot $point"
    }
    describe() {
      at=$(existing "$2")
      echo "$1=$2 $(df -Pk "$at" | awk 'NR == 2 { print $4 }') $(stat -c %d "$at") $(obstacle "$2" 2>/dev/null)"
    }`

/** Proposes a store directory on the suitable file system with the most free space, or checks the one in `$store_dir`. */
export const storage: Probe = {
  script: `${functions}
    describe data ${data}
    describe tasks ${data}/tasks
    if [ -e ${data}/identity.json ] && [ ! -e ${data}/removed.json ]; then
      store=$(sed -n '/"store": {/,/}/s/^ *"path": "\\(.*\\)",$/\\1/p' ${data}/store.json 2>/dev/null)
      describe current "\${store:-${data}}"
      [ -z "$store" ] || [ -e "$store/submarine-store.id" ] || echo "missing=$store"
    fi
    [ -z "$store_dir" ] || describe wanted "$store_dir"
    findmnt -rno TARGET -t ext4,xfs,btrfs,zfs | sort -u |
      grep -Ev '^/((boot|dev|etc|root|run|snap|tmp|usr|var/(lib|log|snap|tmp))(/|$)|$)' |
      while read -r point; do [ ! -d "$point" ] || describe disk "$point/submarine"; done`,
  evaluate: (output, { storeDir }) => {
    const missing = factsOf(output)('missing')
    if (missing)
      return {
        state: 'failed',
        what: message('storage.missing', { path: missing }),
        why: message('storage.mount'),
      }
    const [own, tasks, current, wanted] = ['data', 'tasks', 'current', 'wanted'].map(
      (name) => candidates(output, name)[0],
    )
    if (!own) return { state: 'unknown', what: message('storage.missing', { path: data }) }
    // Subvolumes of one pool have devices of their own, and about the same free space.
    const base = current ?? own
    const larger = candidates(output, 'disk')
      .filter(
        ({ path, device, free }) => isStorePath(path) && device !== base.device && free > 1.1 * base.free,
      )
      .sort((a, b) => b.free - a.free)
    const best = larger.find(({ obstacle }) => !obstacle)
    if (current) return ofNode(current, wanted ?? best)
    // An admin who has mounted a disk for the tasks has already chosen a layout.
    if (storeDir === data || (!wanted && tasks?.device !== own.device))
      return { state: 'ok', what: freeIn(own) }
    const chosen = wanted ?? best
    const found = { what: freeIn(chosen ?? own), ...(chosen && { storeDir: chosen.path }) }
    const first = wanted ?? larger[0]
    if (!first?.obstacle) return { state: 'ok', ...found }
    const cause = message(`storage.${first.obstacle}`, { path: first.at })
    return {
      state: wanted && !advisory.includes(first.obstacle) ? 'failed' : 'warn',
      ...found,
      why: wanted
        ? cause
        : message('storage.passedOver', { path: first.path, size: size(first.free), cause }),
      command: fixes[first.obstacle](first.at),
    }
  },
}

const freeIn = ({ path, free }: Candidate) => message('disk.free', { size: size(free), path })

/** An installation never moves the files of an existing node. */
function ofNode(current: Candidate, better: Candidate | undefined): Finding {
  if (!better || better.path === current.path) return { state: 'ok', what: freeIn(current) }
  return {
    state: 'warn',
    what: freeIn(current),
    why: message('storage.move', { path: better.path, size: size(better.free) }),
    command: `submarine agent move-store ${better.path}`,
  }
}

function candidates(output: string, name: string): Candidate[] {
  return output
    .split('\n')
    .filter((line) => line.startsWith(`${name}=`))
    .map((line) => {
      const [path = '', kib, device = '', word = '', at = ''] = line.slice(name.length + 1).split(' ')
      const obstacle = Object.hasOwn(fixes, word) ? (word as Obstacle) : undefined
      return { path, free: Number(kib) * 1024, device, obstacle, at }
    })
}
