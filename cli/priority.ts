import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import os from 'node:os'

const agentPriority = os.constants.priority.PRIORITY_ABOVE_NORMAL

/**
 * Raises the CPU priority of this process and its children, so that busy tasks cannot starve the agent until it
 * looks unreachable. Task commands do not inherit it (agent/node/runtimes/process/shim.ts).
 */
export function raiseCpuPriority(): void {
  try {
    // On Linux, the priority is set per thread.
    for (const thread of readdirSync('/proc/self/task')) os.setPriority(Number(thread), agentPriority)
    // Outside a systemd service, Linux divides the CPU between sessions before it applies priorities
    // (sched(7), "The autogroup feature"). A terminal's session is not the agent's alone.
    if (!hasTerminal()) writeFileSync('/proc/self/autogroup', '-10')
  } catch {
    // This requires root, and not every kernel supports autogroups.
  }
}

function hasTerminal(): boolean {
  const stat = readFileSync('/proc/self/stat', 'utf8')
  // The name, in parentheses, may have spaces; the terminal is the fifth word after it, 0 where there is none.
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[4] !== '0'
}
