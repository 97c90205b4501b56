// mini-submarine, built without a network and started with the guide's command on a private Docker Engine.
import { execFile } from 'node:child_process'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { defaultDocker, type Engine, startEngine } from '../docker/engine.ts'
import { type Lan, startLan } from '../docker/lan.ts'
import { needs } from '../setup/needs.ts'

const root = path.resolve(import.meta.dirname, '../..')
const password = 'a password for the test'
const inside = 'docker exec -i -e SUBMARINE_PATIENCE_SECONDS=170 mini submarine'
const installed = '~/.local/bin/submarine'
const pollOptions = { timeout: 90_000, interval: 500 }

/** Docker 20.10 cannot start a privileged container on a machine without CAP_SYS_RESOURCE. There, this grants the rest. */
async function forThisMachine(command: string): Promise<string> {
  if (defaultDocker === 'current') return command
  const bounding = /CapBnd:\s+(\w+)/.exec(await readFile('/proc/self/status', 'utf8'))?.[1]
  if (BigInt(`0x${bounding}`) & (1n << 24n) || !command.includes('--privileged')) return command
  const options = [
    `--cap-add ALL --cap-drop SYS_RESOURCE --device-cgroup-rule 'a *:* rwm' --entrypoint sh`,
    ...['seccomp', 'apparmor', 'systempaths'].map((name) => `--security-opt ${name}=unconfined`),
  ]
  const script = 'for at in /sys /sys/fs/cgroup /sys/fs/cgroup/*/; do mount -o remount,bind,rw $at; done'
  return `${command.replace('--privileged', options.join(' '))} -c '${script}; exec /opt/mini-submarine/start.sh'`
}

describe('mini-submarine', needs.engine, () => {
  let directory: string
  let lan: Lan
  let engine: Engine
  let runCommand: string
  let callEndpoint: () => Promise<string>

  /** Runs a command line on the engine's host, and returns all its output. */
  async function sh(line: string): Promise<string> {
    const [program = '', ...args] = lan.hosts[0]!.command(['sh', '-c', line])
    const env = { PATH: process.env['PATH'], HOME: directory, DOCKER_HOST: `unix://${engine.socket}` }
    const running = promisify(execFile)(program, args, { cwd: directory, env })
    running.child.stdin?.end()
    const { stdout, stderr } = await running
    return stdout + stderr
  }

  async function start(command: string, ready: RegExp): Promise<string> {
    await sh(await forThisMachine(command.replace('docker run', 'docker run --detach')))
    await expect.poll(() => sh('docker logs mini'), pollOptions).toMatch(ready)
    return sh('docker logs mini')
  }

  async function remove(): Promise<void> {
    await sh('docker stop mini')
    expect(await sh('docker wait mini')).toBe('0\n')
    await sh('docker rm mini')
  }

  async function runDemo(): Promise<string | undefined> {
    expect(await sh(`${inside} demo`)).toMatch(/accuracy 0\.9\d+ on the test set/)
    return /"runtime": "(\w+)"/.exec(await sh(`${inside} experiment get penguins -o json`))?.[1]
  }

  beforeAll(async () => {
    directory = await mkdtemp('/tmp/mini-')
    lan = await startLan(1)
    engine = await startEngine({ root: directory, host: lan.hosts[0]! })
    const built = await sh(`unshare --net '${process.execPath}' '${root}/resources/mini/package.ts'`)
    runCommand = /docker run .*/.exec(built)?.[0] ?? built
    expect(await readFile(path.join(root, 'docs/admin/mini-submarine.md'), 'utf8')).toContain(runCommand)
  })
  beforeEach(({ onTestFailed }) => onTestFailed(async () => console.log(await sh('docker logs mini'))))
  afterAll(async () => {
    await engine?.stop()
    await lan?.stop()
    await rm(directory, { recursive: true, force: true })
  })

  it('the all-in-one container prints its address and password, and serves the console and the CLI', async () => {
    const log = await start(runCommand, /shown only once/)
    expect(log).toContain('Console  https://localhost:7460')
    const first = /once:\s+(\S+)/.exec(log)?.[1]
    const fingerprint = /CA +(\S+)/.exec(log)?.[1]
    await sh(
      `echo '${first}' | ${inside} login localhost --trust-fingerprint ${fingerprint} --password-stdin`,
    )
    await sh(`printf '%s\\n' '${first}' '${password}' | ${inside} account passwd --password-stdin`)

    await sh('docker cp mini:/data/agent/tls/ca.pem .')
    const get = (page: string) => sh(`curl -fsS --cacert ca.pem https://localhost:7460${page}`)
    expect(await get('/')).toContain('<script type="module"')
    await sh((JSON.parse(await get('/api/v2/cli')) as { unix: string }).unix)
    expect(await sh(`echo '${password}' | ${installed} login --user admin --password-stdin`)).toContain(
      'Logged in',
    )
  })

  it('the all-in-one container trains a model and serves it on the published port', async () => {
    expect(await runDemo()).toBe('docker')
    await sh(`${installed} model register penguins --from penguins/model.json`)
    const options = `--code '${root}/resources/demo' --image submarine-demo:python --cpu 0.5 --memory 128Mi`
    const served = await sh(
      `${installed} serve penguins ${options} --protocol mlflow -- python3 serve.py {model} {host} {port}`,
    )
    const url = /https:\/\/localhost:7461\S+invocations/.exec(served)?.[0]
    const key = /sdc_[\w-]+/.exec(await sh(`${installed} endpoint api-key create test`))?.[0]
    callEndpoint = () =>
      sh(
        `curl -sS --cacert ca.pem ${url} -H 'Authorization: Bearer ${key}' -d '{"inputs": [[50, 15.2, 218, 5700]]}'`,
      )
    expect(await callEndpoint()).toContain('Gentoo')
  })

  it('the all-in-one container refuses to start when another container uses its data volume', async () => {
    await expect(sh('docker run --rm -v mini-submarine:/data mini-submarine --help')).rejects.toThrow(
      'Another container is using this volume',
    )
  })

  it('the all-in-one cluster stops cleanly and resumes in a container with a new hostname and IP', async () => {
    await remove()
    await sh('docker network create other')
    expect(await start(runCommand.replace('--name', '--network other --name'), /Console/)).not.toContain(
      'password',
    )
    expect(await sh(`${installed} logs penguins`)).toContain('on the test set')
    await expect.poll(callEndpoint, pollOptions).toContain('Gentoo')
    await remove()
  })

  it("runs tasks as plain processes when the agent's container is not privileged", async () => {
    expect(await start(runCommand.replace('--privileged', ''), /Console/)).toContain('no isolation')
    await sh(`${inside} experiment delete penguins --yes`)
    expect(await runDemo()).toBe('process')
    await remove()
  })
})
