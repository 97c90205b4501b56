// A real MLflow server, and the means to call it and a cluster in the same way.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { type Agent, eventually, freePorts, type Lab } from '../../cluster/lab.ts'

export const scripts = path.join(import.meta.dirname, 'mlflow')

export interface MlflowServer {
  readonly url: string
  stop(): Promise<void>
}

/** Starts `mlflow server` with one worker on SQLite, in a new directory below `parent`. */
export async function startMlflow(bin: string, parent = tmpdir()): Promise<MlflowServer> {
  const cwd = await mkdtemp(path.join(parent, 'mlflow-'))
  const [port] = await freePorts(1)
  const url = `http://127.0.0.1:${port}`
  const args = ['server', '--port', String(port), '--workers', '1', '--backend-store-uri', 'sqlite:///ml.db']
  const env = { PATH: bin, MLFLOW_SERVER_ENABLE_JOB_EXECUTION: 'false', MLFLOW_DISABLE_TELEMETRY: 'true' }
  const child = spawn(path.join(bin, 'python'), ['-m', 'mlflow', ...args], {
    cwd,
    env,
    stdio: 'ignore',
    detached: true,
  })
  const exited = once(child, 'exit')
  const stop = async () => {
    if (child.pid && child.exitCode === null) process.kill(-child.pid, 'SIGKILL')
    await exited
    await rm(cwd, { recursive: true, force: true, maxRetries: 10 })
  }
  const responds = () => {
    if (child.exitCode !== null) throw new Error(`mlflow server exited with ${child.exitCode}.`)
    return fetch(`${url}/health`).catch(() => false)
  }
  await eventually('MLflow responds', responds, 180).catch(async (error: unknown) => {
    await stop()
    throw error
  })
  return { url, stop }
}

/** Returns the variables that point an MLflow client to an agent, over TLS. */
export const clientEnv = (lab: Lab, agent = lab.agents[0] as Agent) => ({
  MLFLOW_TRACKING_URI: `https://127.0.0.1:${agent.tls}/mlflow`,
  MLFLOW_TRACKING_TOKEN: lab.token,
  MLFLOW_TRACKING_SERVER_CERT_PATH: path.join(agent.data, 'tls/ca.pem'),
})

/** Runs Python with `cwd` as its home. The promise rejects with the output if Python fails. */
export const python = (bin: string, cwd: string, env: Record<string, string>, ...args: string[]) =>
  promisify(execFile)(path.join(bin, 'python'), args, {
    cwd,
    env: { HOME: cwd, PATH: `${bin}:/usr/bin:/bin`, MLFLOW_DISABLE_TELEMETRY: 'true', ...env },
  })
