// A plug-in whose engine is this machine. A job is a directory, and a replica is a detached helper process.
import { spawn } from 'node:child_process'
import fs from 'node:fs'
import type { ReplicaStatus, SubmitterFactory } from '../../../../contract/submitter.ts'

const read = (file: string) => (fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '')

const create: SubmitterFactory = ({ settings: { directory = '', full }, helper }) => {
  const pidOf = (job: string, replica: string) => {
    const pid = Number(read(`${directory}/${job}/${replica}/pid`))
    return read(`/proc/${pid}/cmdline`) ? pid : 0
  }
  const statusOf = (job: string, replica: string): ReplicaStatus => {
    const [role = '', index] = replica.split('.')
    const which = { job, role, index: Number(index) }
    if (full) return { ...which, state: 'pending', cause: 'unschedulable', detail: full }
    return { ...which, state: pidOf(job, replica) ? 'running' : 'ended' }
  }
  const start = (cwd: string, token: string) => {
    if (!fs.mkdirSync(cwd, { recursive: true }) || full) return
    for (const [name, text] of Object.entries({ ...helper.files, token }))
      fs.writeFileSync(`${cwd}/${name}`, text)
    const log = fs.openSync(`${cwd}/log`, 'a')
    const args = ['helper.mjs', '--token-file', 'token', '--state', 'state', '--spawn']
    const gate = ['-c', 'while [ -e "$0" ]; do sleep 0.1; done; exec "$@"', `${directory}.hold`]
    const { pid } = spawn('/bin/sh', [...gate, process.execPath, ...args], {
      cwd,
      detached: true,
      stdio: ['ignore', log, log],
    })
    fs.writeFileSync(`${cwd}/pid`, String(pid))
  }
  return {
    check: async () => [],
    usage: async () => null,
    logs: async ({ job, role, index }) => read(`${directory}/${job}/${role}.${index}/log`),
    async submit({ name, roles }) {
      for (const role of roles)
        for (const [index, token] of role.tokens.entries())
          start(`${directory}/${name}/${role.name}.${index}`, token)
    },
    observe: async () =>
      fs.readdirSync(directory).map((name) => ({
        name,
        replicas: fs.readdirSync(`${directory}/${name}`).map((one) => statusOf(name, one)),
      })),
    async stop(job) {
      for (const pid of fs.readdirSync(`${directory}/${job}`).map((one) => pidOf(job, one)))
        if (pid) process.kill(-pid, 'SIGKILL')
      fs.rmSync(`${directory}/${job}`, { recursive: true, maxRetries: 5 })
    },
  }
}

export default create
