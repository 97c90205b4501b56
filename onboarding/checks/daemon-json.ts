// Adds a setting to Docker's daemon.json. The host may have no JSON parser, and the file may hold a proxy's password, so
// it is parsed here, and the commands only insert or remove one line.
import { quoted } from '../install/on-host.ts'
import type { Facts } from './facts.ts'

/** Prints the options of the running dockerd and its configuration file. */
export const daemonScript = `
    options=$(tr '\\0' ' ' 2>/dev/null <"/proc/$(cat /var/run/docker.pid 2>/dev/null || echo none)/cmdline" | grep dockerd)
    echo "options=$options"
    file=$(echo "$options" | sed -n 's/.* --config-file[= ]\\([^ ]*\\).*/\\1/p')
    echo "file=\${file:=/etc/docker/daemon.json}"
    [ ! -e "$file" ] || echo "content=:$(base64 -w 0 "$file")"`

/** A shell command that prints the engine's /info as one line of JSON. */
export const engineInfo = `{ timeout 15 docker -H unix:///var/run/docker.sock info --format '{{json .}}' || curl -sf -m 15 --unix-socket /var/run/docker.sock http://docker/info; } 2>/dev/null`

const textOf = (fact: Facts) => Buffer.from(fact('content').slice(1), 'base64').toString().trim()

/** Returns the settings in daemon.json, or undefined if the file is not a JSON object. Docker accepts an empty file. */
export function daemonSettings(fact: Facts): Record<string, unknown> | undefined {
  const text = textOf(fact) || '{}'
  try {
    return text.startsWith('{') ? (JSON.parse(text) as Record<string, unknown>) : undefined
  } catch {
    return undefined
  }
}

/** Returns the commands that add and remove a setting. `remove` also works after another tool has reformatted the file. */
export function daemonEdit(fact: Facts, name: string, value: string | boolean) {
  const file = quoted(fact('file'))
  const sed = (script: string) => `sed -i -zE --follow-symlinks '${script}' ${file}`
  const comma = Object.keys(daemonSettings(fact) ?? {}).length ? ',' : ''
  const insert = sed(`s|\\{|{\\n  "${name}": ${JSON.stringify(value)}${comma}|`)
  const entry = `\\s*"${name}"\\s*:\\s*("[^"]*"|true|false)`
  const remove = sed(`s/${entry}\\s*,//; t; s/,?${entry}//`)
  if (textOf(fact)) return { add: insert, remove, sed }
  const reset = fact('content') ? `: >${file}` : `rm ${file}`
  return {
    add: `mkdir -p "$(dirname ${file})" && { grep -qsF '{' ${file} || echo '{}' >${file}; } && ${insert}`,
    remove: `${remove}; [ "$(tr -d ' \\n' <${file})" != '{}' ] || ${reset}`,
    sed,
  }
}
