// The kit is this directory with a built agent. It runs without the repository and its npm packages.
import { spawnSync } from 'node:child_process'
import { cp, mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { stageAgent } from '../../resources/agent-package/package.ts'

export async function stageKit(kit: string): Promise<void> {
  console.error('Building the agent …')
  await cp(import.meta.dirname, kit, { recursive: true })
  await writeFile(path.join(kit, 'package.json'), '{ "type": "module" }\n')
  await stageAgent(path.join(kit, 'agent'), async (target) => {
    await mkdir(target, { recursive: true })
    return new Set()
  })
}

/** Returns the exit code. */
export const runKit = (kit: string, checks: string[]): number =>
  spawnSync(path.join(kit, 'run.sh'), checks, { stdio: 'inherit' }).status ?? 1
