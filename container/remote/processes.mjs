// Reads the process table; see proc(5).
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'

/** Returns the text of a file, or an empty string if it cannot be read. */
export function textOf(file) {
  try {
    return readFileSync(file, 'latin1')
  } catch {
    return ''
  }
}

/** Returns undefined if the process has ended. */
export function processOf(pid) {
  const fields = textOf(`/proc/${pid}/stat`)
    .replace(/^.*\) /s, '')
    .split(' ')
  if (!fields[0] || fields[0] === 'Z') return undefined
  const ticks = fields.slice(11, 15).reduce((sum, one) => sum + Number(one), 0)
  return {
    pid: Number(pid),
    parent: Number(fields[1]),
    cpuSeconds: ticks / 100,
    handlesSigterm: !!(fields[31] & (1 << 14)),
  }
}

export function send(pid, signal) {
  try {
    process.kill(pid, signal)
  } catch {
    // The process has just ended.
  }
}

/** Whether a process is a shell without a trap for SIGTERM. */
export const isPlainShell = (pid) =>
  /(^|\/)(a|da)?sh$/.test(textOf(`/proc/${pid}/cmdline`).split('\0')[0]) && !processOf(pid)?.handlesSigterm

/** Whether a process, such as tee, reads a pipe and has nothing to save. */
export function isFilter(pid) {
  try {
    return statSync(`/proc/${pid}/fd/0`).isFIFO() && !processOf(pid)?.handlesSigterm
  } catch {
    return false
  }
}

export const memoryOf = (pid) => 1024 * (/^VmRSS:\s*(\d+)/m.exec(textOf(`/proc/${pid}/status`))?.[1] ?? 0)

/** Returns the children of `parent`, the processes with `variable` in their environment, and their descendants. */
export function processesOf(parent, variable) {
  const all = readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) && processOf(name)) || [])
  const found = new Set(
    all.filter((one) => one.parent === parent || textOf(`/proc/${one.pid}/environ`).includes(variable)),
  )
  for (const { pid } of found) for (const one of all) if (one.parent === pid) found.add(one)
  return [...found]
}

/** A NodeManager may itself run in a container. A task that sees it as an ancestor has none of its own. */
export function isInContainer() {
  for (let pid = process.ppid; pid; pid = processOf(pid)?.parent)
    if (textOf(`/proc/${pid}/cmdline`).includes('nodemanager.NodeManager')) return false
  return existsSync('/.dockerenv') || existsSync('/run/.containerenv')
}
