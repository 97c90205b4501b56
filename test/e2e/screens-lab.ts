// Sample users, teams and fake GPUs for the screenshots.
import { chmod, mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { createClient, type Experiment, type ExperimentInput } from '../../contract/index.ts'
import type { Lab } from '../cluster/lab.ts'

const password = 'a long password'

const card = (host: number, index: number, [model, mib, watts]: readonly [string, number, number]) => {
  const busy = index === 0
  return `<gpu id="00000000:0${index + 1}:00.0"><product_name>${model}</product_name>
<uuid>GPU-0c9f6a3${host}-2d18-4be7-a5c0-91e8d3b7f64${index}</uuid><minor_number>${index}</minor_number>
<fb_memory_usage><total>${mib} MiB</total><used>${busy ? Math.round(mib * 0.7) : 4} MiB</used></fb_memory_usage>
<utilization><gpu_util>${busy ? 93 : 0} %</gpu_util></utilization>
<temperature><gpu_temp>${busy ? 71 : 33} C</gpu_temp></temperature>
<gpu_power_readings><power_draw>${busy ? watts : 41} W</power_draw></gpu_power_readings></gpu>`
}

/** Creates a fake `nvidia-smi` that reports different GPUs to each agent. Returns its directory. */
export async function doubleGpus(directory: string): Promise<string> {
  const cards = [
    [1, 2, ['NVIDIA A100-SXM4-80GB', 81920, 342]],
    [2, 4, ['NVIDIA GeForce RTX 3090', 24576, 288]],
    [3, 2, ['NVIDIA GeForce RTX 3090', 24576, 301]],
  ] as const
  await mkdir(directory, { recursive: true })
  for (const [host, count, kind] of cards) {
    const all = Array.from({ length: count }, (_, index) => card(host, index, kind))
    await writeFile(
      path.join(directory, `host-${host}.xml`),
      `<nvidia_smi_log><driver_version>550.90.07</driver_version><cuda_version>12.4</cuda_version>${all.join('')}</nvidia_smi_log>`,
    )
  }
  const program = path.join(directory, 'nvidia-smi')
  await writeFile(
    program,
    `#!/bin/sh
[ "$*" = "-q -x" ] && cat "${directory}/$(tr '\\0' '\\n' </proc/$PPID/cmdline | grep -x 'host-[0-9]*' | head -1).xml"
`,
  )
  await chmod(program, 0o755)
  return directory
}

/** Creates users and teams. */
export async function settle(lab: Lab): Promise<void> {
  const admin = lab.client()
  const users = [
    ['ana', 'Ana Martins', 'vision'],
    ['bo', 'Bo Lindqvist', 'nlp'],
    ['chen', '陈伟', 'vision'],
  ] as const
  for (const [name, display_name, team] of users) {
    await admin.call('users.create', { body: { name, password, display_name } })
    await admin.call('teams.put', { params: { team }, body: {} })
    await admin.call('teams.set_member', { params: { team, user: name }, body: { role: 'member' } })
  }
}

/** Submits an experiment as the given user. */
export async function submitAs(lab: Lab, user: string, body: ExperimentInput): Promise<Experiment> {
  const { token } = await lab.client().call('login.create', { body: { user, password } })
  const client = createClient((path, init) => {
    const headers = { ...init.headers, authorization: `Bearer ${token}` }
    return fetch(`${lab.agents[0]?.url}${path}`, { ...init, headers })
  })
  return client.call('experiments.create', { body })
}
