// A VM, and an admin's computer with the CLI and the agent's bundle.
import { execFile } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { type Ended, runCli } from '../../../cli/testing/run-cli.ts'
import manifest from '../../../package.json' with { type: 'json' }
import { stageAgent } from '../../../resources/agent-package/package.ts'
import { publicPem, signFile } from '../../../resources/agent-package/signature.ts'
import { Vm, type VmOptions } from './vm.ts'

/** An image with only busybox. */
export const image = 'lab/busybox:1'

export interface Site {
  readonly vm: Vm
  /** The environment and the empty working directory of the admin's CLI, for `followCli` and `startCli`. */
  readonly cli: { readonly env: Record<string, string>; readonly cwd: string }
  /** Runs the CLI as the admin. */
  submarine(...args: string[]): Promise<Ended>
  /** Runs the CLI as the admin, and returns its stdout. Throws with its output if it fails. */
  succeed(...args: string[]): Promise<string>
  /** Returns the arguments of the README's `cluster create`, without `--fix`. */
  createArguments(): Promise<string[]>
  stop(): Promise<void>
}

/** Starts a VM that has no agent. `prepare` can also use `$BUNDLE`, the archive, and `$AGENT`, its unpacked content. */
export async function startSite({ disk, prepare = '' }: VmOptions): Promise<Site> {
  const directory = await mkdtemp(path.join(tmpdir(), 'submarine-admin-'))
  const remove = () => rm(directory, { recursive: true, force: true })
  const cwd = path.join(directory, 'project')
  await mkdir(cwd)
  const env = {
    HOME: directory,
    SUBMARINE_CONFIG: `${directory}/config.json`,
    SUBMARINE_PATIENCE_SECONDS: '120',
  }
  const { tree, bundle, key } = await buildBundle(directory)
  const vm = await Vm.start({ disk, prepare: `AGENT='${tree}' BUNDLE='${bundle}'\n${prepare}` }).catch(
    async (error: unknown) => {
      await remove()
      throw error
    },
  )
  const submarine = (...args: string[]) => runCli(args, { env, cwd })
  return {
    vm,
    cli: { env, cwd },
    submarine,
    succeed: async (...args) => {
      const { code, stdout, stderr } = await submarine(...args)
      if (code !== 0) throw new Error(`submarine ${args.join(' ')} exited with ${code}:\n${stdout}${stderr}`)
      return stdout
    },
    createArguments: async () => [
      'cluster',
      'create',
      ...(await vm.sshArguments()),
      '--bundle',
      bundle,
      '--key',
      key,
    ],
    stop: () => vm.stop().finally(remove),
  }
}

/** Leaves what the upload and installation steps of `cluster create` leave. In the VM, they take a minute. */
const installAgent = `sh "$AGENT/install.sh"
  cp "$AGENT/submarine.service" "$ROOT/etc/systemd/system/"
  sha256sum "$BUNDLE" | cut -d ' ' -f 1 >"$ROOT/usr/lib/submarine/bundle.sha256"`

/** Starts a VM with a cluster of one node, `vm`, whose Docker has `image`. The CLI is logged in as `admin`. */
export async function startCluster(prepare = ''): Promise<Site> {
  const site = await startSite({ disk: 'docker', prepare: `${installAgent}\n${prepare}` })
  try {
    await site.vm.run(`docker import --change 'ENV PATH=/bin' /root/busybox.tar ${image}`)
    await site.succeed(...(await site.createArguments()), '--fix')
  } catch (error) {
    await site.stop()
    throw error
  }
  return site
}

/** Builds a signed bundle without the console, which would take a minute more. */
async function buildBundle(directory: string) {
  const name = `submarine-agent-${manifest.version}`
  const tree = path.join(directory, name)
  await stageAgent(tree, (target) => mkdir(target).then(() => new Set()))
  const bundle = path.join(directory, `${name}-linux-x64.tar.gz`)
  await promisify(execFile)('tar', ['-c', '-I', 'gzip -1', '-f', bundle, '-C', directory, name])
  const { privateKey } = generateKeyPairSync('ed25519')
  await signFile(bundle, privateKey)
  const key = path.join(directory, 'release.pub')
  await writeFile(key, publicPem(privateKey))
  return { tree, bundle, key }
}
