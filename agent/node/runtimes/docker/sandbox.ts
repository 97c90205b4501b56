// A sandbox is a container with an empty image. It sees the host's programs and our own code, both read-only.
import { existsSync } from 'node:fs'
import { chmod, mkdir, mkdtemp, realpath, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Duplex } from 'node:stream'
import { getCACertificates } from 'node:tls'
import type Docker from 'dockerode'
import { limits, ProblemError } from '../../../../contract/index.ts'
import { contentName, type Operation, type ProgramLine, workPath } from '../../../sandbox/protocol.ts'
import type { Sandbox, SandboxOptions, SandboxRequest } from '../../../sandbox/sandbox.ts'
import { shippedFiles } from '../../../daemon/shipped-files.ts'
import type { Space } from '../../../store/store.ts'
import { checkInodes } from '../../../store/trees/restore.ts'
import { removeTree } from '../../host/files.ts'
import { PathResolver } from '../../host/mounts/resolver.ts'
import type { Bind } from '../../attempt/runtime.ts'
import type { DockerEngine } from '../../host/docker-engine.ts'
import { FrameParser } from './frames.ts'
import { helperLimits } from './helper-limits.ts'
import { loadIdleImage } from './idle-image.ts'
import { lowPortsClosed } from './low-ports.ts'
import { withPerson } from '../../environment/task-user.ts'

const programRoot = '/opt/sandbox'
/** None of these holds a credential. */
const hostPaths = `/usr /bin /lib /lib64 /etc/alternatives /etc/ld.so.cache /etc/hosts /etc/ssl/openssl.cnf
  /etc/crypto-policies /etc/ssh/ssh_known_hosts`.split(/\s+/)
const memory = 1024 ** 3
/** The problems that the program may report. It is not trusted with others, such as `unauthenticated`. */
const programProblems = ['not_found', 'too_large', 'source_failed']

export const sandboxNode = `${programRoot}/node`
/** The command that starts the program in a container with `sandboxBinds`. */
export const sandboxCommand = [sandboxNode, `${programRoot}/${shippedFiles.sandbox.entry}`]

export async function sandboxBinds(): Promise<Bind[]> {
  const { root, parts } = shippedFiles.sandbox
  const pairs = [
    ...hostPaths.filter((one) => existsSync(one)).map((one) => [one, one]),
    ...parts.map((part) => [path.join(root, part), `${programRoot}/${part}`]),
    [process.execPath, sandboxNode],
  ] as [string, string][]
  return Promise.all(
    pairs.map(async ([source, target]) => ({ source: await realpath(source), target, readOnly: true })),
  )
}

export async function sandboxImageId(docker: Docker): Promise<string> {
  const image = await loadIdleImage(docker)
  if (!image) throw new ProblemError('conflict', `A sandbox cannot run on the architecture ${process.arch}.`)
  return image
}

export interface DockerSandboxOptions {
  readonly engine: DockerEngine
  /** Returns the name of a bridge network on which containers cannot reach each other. */
  readonly network: () => Promise<string>
  /** Holds the working directories. It is emptied before the first run. */
  readonly directory: string
  readonly space: Pick<Space, 'check'>
}

export class DockerSandbox implements Sandbox {
  readonly #options: DockerSandboxOptions
  readonly #cleared: Promise<void>
  readonly #paths = new PathResolver()

  constructor(options: DockerSandboxOptions) {
    this.#options = options
    this.#cleared = removeTree(options.directory).catch(() => undefined)
  }

  async run<O extends Operation, T>(request: SandboxRequest<O>, options: SandboxOptions<O, T>): Promise<T> {
    const { directory, space } = this.#options
    const checkDisk = () => checkInodes(directory).then(() => space.check())
    await this.#cleared
    await mkdir(directory, { recursive: true, mode: 0o700 })
    await checkDisk()
    const root = await mkdtemp(path.join(directory, 'run-'))
    const low = new AbortController()
    const watch = setInterval(() => void checkDisk().catch((error) => low.abort(error)), 250)
    try {
      await prepareDirectory(root, request.user.uid)
      const content = path.join(root, 'work', contentName)
      await options.prepare?.(content)
      const signal = AbortSignal.any([options.signal, low.signal])
      const output = await this.#runProgram(request, root, options.onBytes, signal)
      return await options.take(output, content)
    } finally {
      clearInterval(watch)
      await removeTree(root)
    }
  }

  /** Docker would wait for a dead file server without a limit, and use up the sandboxes that other downloads need. */
  async #checkShare(share: string | undefined, signal: AbortSignal): Promise<void> {
    const [result] = share ? await this.#paths.resolve([{ root: share, path: share }], signal) : []
    if (result?.status === 'unresponsive')
      throw new ProblemError('source_failed', `The file system of ${share} is not responding.`, {
        hint: 'Try again when the file server is back.',
      })
  }

  async #runProgram(
    { user, ...request }: SandboxRequest<Operation>,
    root: string,
    onBytes: ((total: number) => void) | undefined,
    signal: AbortSignal,
  ): Promise<object> {
    const docker = await this.#options.engine.client()
    await this.#checkShare(shareOf(request.input), signal)
    const binds = [...(await sandboxBinds()), ...bindsOf(request.input, root)]
    const spec = containerSpec(await sandboxImageId(docker), await this.#options.network(), user, binds)
    const container = await docker.createContainer(spec)
    let stream: Duplex | undefined
    const abort = () => stream?.destroy()
    try {
      // Dockerode would also send the options as a body, which would reach the program's input.
      const attach = { hijack: true, _query: { stream: true, stdin: true, stdout: true }, _body: {} }
      stream = (await container.attach(attach)) as unknown as Duplex
      signal.addEventListener('abort', abort)
      signal.throwIfAborted()
      await container.start()
      // The input stays open. When it closes because the agent has died, the program exits.
      stream.on('error', () => undefined).write(`${JSON.stringify(request)}\n`)
      return await resultOf(stream, onBytes)
    } catch (error) {
      signal.throwIfAborted()
      throw error
    } finally {
      signal.removeEventListener('abort', abort)
      // No process of it may be left when the agent reads its files.
      const removed = container.wait({ condition: 'removed' }).catch(() => undefined)
      await container.remove({ force: true }).catch(() => undefined)
      await removed
      abort()
    }
  }
}

async function prepareDirectory(root: string, uid: number): Promise<void> {
  await mkdir(path.join(root, 'work'))
  await chmod(path.join(root, 'work'), 0o777)
  const files = {
    passwd: withPerson('', { name: 'sandbox', uid }),
    certificates: [...getCACertificates('default'), ...getCACertificates('system')].join('\n'),
  }
  for (const [name, text] of Object.entries(files)) {
    await writeFile(path.join(root, name), text)
    await chmod(path.join(root, name), 0o644)
  }
}

/** Returns the host directory that an operation reads, if any. */
function shareOf(input: SandboxRequest<Operation>['input']): string | undefined {
  const source = 'source' in input ? input.source : input
  return source && 'connection' in source && source.connection.type === 'nfs'
    ? source.connection.url
    : undefined
}

function bindsOf(input: SandboxRequest<Operation>['input'], root: string): Bind[] {
  const shared = shareOf(input)
  return [
    { source: path.join(root, 'work'), target: workPath, readOnly: false },
    { source: path.join(root, 'passwd'), target: '/etc/passwd', readOnly: true },
    { source: path.join(root, 'certificates'), target: '/etc/certificates.pem', readOnly: true },
    // Users cannot replace the allowed directory itself, and their symlinks resolve inside the container.
    ...(shared ? [{ source: shared, target: shared, readOnly: true }] : []),
  ]
}

const containerSpec = (
  Image: string,
  network: string,
  { uid, groups }: SandboxRequest<Operation>['user'],
  binds: readonly Bind[],
): Docker.ContainerCreateOptions => ({
  Image,
  Entrypoint: sandboxCommand,
  User: `${uid}:${uid}`,
  Env: ['PATH=/usr/local/bin:/usr/bin:/bin', 'HOME=/tmp', 'NODE_EXTRA_CA_CERTS=/etc/certificates.pem'],
  OpenStdin: true,
  StdinOnce: true,
  AttachStdin: true,
  HostConfig: {
    ...helperLimits,
    Memory: memory,
    MemorySwap: memory,
    CpuQuota: 200_000,
    PidsLimit: 256,
    AutoRemove: true,
    NetworkMode: network,
    Sysctls: lowPortsClosed,
    GroupAdd: groups.map(String),
    Tmpfs: { '/tmp': 'mode=1777' },
    Mounts: binds.map(({ source, target, readOnly }) => ({
      Type: 'bind',
      Source: source,
      Target: target,
      ReadOnly: readOnly,
    })),
  },
})

async function resultOf(stream: Duplex, onBytes: ((total: number) => void) | undefined): Promise<object> {
  const frames = new FrameParser()
  let pieces = [] as Buffer[]
  let size = 0
  for await (const chunk of stream.iterator({ destroyOnReturn: false }))
    for (const { payload } of frames.push(chunk as Buffer)) {
      pieces.push(payload)
      if ((size += payload.length) > 2 * limits.previewBytes) throw new ProblemError('too_large')
      if (payload.at(-1) !== 0x0a) continue
      for (const text of Buffer.concat(pieces).toString().trim().split('\n')) {
        const line = JSON.parse(text) as ProgramLine
        if ('result' in line) return line.result
        if ('problem' in line) throw problemOf(line.problem)
        onBytes?.(Math.floor(line.bytes) || 0)
      }
      ;[pieces, size] = [[], 0]
    }
  throw new ProblemError('source_failed', 'The program that reads the data ended unexpectedly.', {
    hint: 'It may have run out of memory (OOM); its limit is 1 GiB. Check that the file is not damaged.',
  })
}

function problemOf({
  code,
  message,
  hint,
}: Extract<ProgramLine, { problem: object }>['problem']): ProblemError {
  const printable = (text: string) =>
    String(text)
      .slice(0, 1000)
      .replace(/\p{C}+/gu, ' ')
  return new ProblemError(programProblems.includes(code) ? code : 'source_failed', printable(message), {
    hint: printable(hint),
  })
}
