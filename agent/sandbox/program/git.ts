import { execFile } from 'node:child_process'
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { limits } from '../../../contract/api/limits.ts'
import { ProblemError } from '../../../contract/api/problem.ts'
import { serverUrl } from '../../../contract/data/url.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { gitRecordPath, recordCommit } from '../../../contract/workload/git-record.ts'
import { refuseLinkLocal } from '../../external-storage/network.ts'
import { contentName, type InputOf, type OutputOf, workPath } from '../protocol.ts'

type Request = InputOf<'git'>
type Git = (...args: string[]) => Promise<string>

const exec = promisify(execFile)

/** Checks out one revision with its submodules, and replaces git's own files with a record. Throws ProblemError. */
export async function checkOut(request: Request, onBytes: (total: number) => void): Promise<OutputOf<'git'>> {
  const { url, ref = 'HEAD' } = request
  // The node's firewall covers redirects, submodules and names that change their address.
  await refuseLinkLocal(serverUrl(url)?.host)
  const name =
    serverUrl(url)
      ?.pathname.replace(/(\/?\.git)?\/?$/, '')
      .split('/')
      .at(-1) ?? ''
  const directory =
    name
      .replace(/[^\w.+-]/g, '-')
      .replace(/^[.-]+/, '')
      .slice(0, 100) || 'repository'
  const cwd = path.join(workPath, contentName, directory)
  await mkdir(cwd, { recursive: true })
  const tooLarge = new AbortController()
  const watch = setInterval(() => void measure(onBytes, tooLarge), 1000)
  const env = await environmentOf(request)
  const git: Git = async (...args) =>
    (await exec('git', args, { cwd, env, signal: tooLarge.signal, maxBuffer: 2 ** 26 })).stdout
  try {
    await git('init', '--quiet')
    await git('remote', 'add', '--', 'origin', url)
    const isCommit = await fetchRevision(git, ref)
    await git('submodule', '--quiet', 'update', '--init', '--recursive')
    const [commit = '', seconds] = (await git('log', '-1', '--format=%H %ct')).split(' ')
    const branch =
      request.ref ??
      /^ref: refs\/heads\/(\S{1,256})/.exec(await git('ls-remote', '--symref', 'origin', 'HEAD'))?.[1]
    await writeRecord(git, commit)
    await removeMetadata(cwd)
    return { commit, ...(!isCommit && branch && { branch }), directory, seconds: Number(seconds) }
  } catch (error) {
    throw tooLarge.signal.aborted ? tooLarge.signal.reason : explained(error as Error, request)
  } finally {
    clearInterval(watch)
  }
}

/** Returns whether `ref` is a commit. Servers may refuse to send one by its ID, and never know a short ID. */
async function fetchRevision(git: Git, ref: string): Promise<boolean> {
  const mayBeCommit = /^[0-9a-f]{4,64}$/.test(ref)
  let revision = 'refs/fetched'
  // With a destination, git also fetches the tags of the commit.
  const refspec = `${ref}:refs/fetched`
  await git('fetch', '--quiet', '--depth=1', 'origin', refspec).catch(async (error: Error) => {
    if (/does not support shallow/.test(error.message) && !mayBeCommit)
      return git('fetch', '--quiet', 'origin', refspec)
    if (!mayBeCommit) throw error
    await git('fetch', '--quiet', '--tags', 'origin')
    revision = ref
  })
  const commit = (await git('rev-parse', '--verify', `${revision}^{commit}`)).trim()
  await git('checkout', '--quiet', '--detach', commit)
  return commit.startsWith(ref)
}

/** Finding the nearest tag takes the list of all commits, so only projects that derive their version from it wait for that. */
async function writeRecord(git: Git, commit: string): Promise<void> {
  const tools =
    'setuptools.scm|use_scm_version|hatch.vcs|versioneer|versioningit|(dynamic|git).versioning|"scm"'
  const needsTag = await git('grep', '-lE', tools, '--', '*pyproject.toml', '*setup.py', '*setup.cfg').catch(
    (error: Error & { code?: unknown }) => (error.code === 1 ? '' : Promise.reject(error)),
  )
  if (needsTag && (await git('rev-parse', '--is-shallow-repository')).trim() === 'true')
    await git(
      'fetch',
      '--quiet',
      '--unshallow',
      '--tags',
      '--filter=tree:0',
      '--no-recurse-submodules',
      'origin',
    )
  const file = path.join(workPath, contentName, gitRecordPath)
  await mkdir(path.dirname(file))
  await writeFile(file, JSON.stringify(await recordCommit(git, commit)))
}

/** Credentials reach git through files in memory, and only for the server that they belong to. */
async function environmentOf({ url, login }: Request): Promise<NodeJS.ProcessEnv> {
  const isKey = login?.value.includes('PRIVATE KEY-----')
  await writeFile('/tmp/key', isKey ? `${login?.value.trim()}\n` : '', { mode: 0o600 })
  await writeFile('/tmp/known_hosts', login?.known_hosts ?? '', { mode: 0o600 })
  const config: [string, string][] = [
    ['core.hooksPath', '/dev/null'],
    ['http.lowSpeedLimit', '1'],
    ['http.lowSpeedTime', '60'],
  ]
  if (login && !isKey) {
    const [, user = 'oauth2', token] = /^(?:([^:]+):)?(.*)/.exec(login.value.trim()) ?? []
    await writeFile('/tmp/token', `username=${user}\npassword=${token}\n`, { mode: 0o600 })
    config.push([`credential.${serverUrl(url)?.origin}.helper`, '!cat /tmp/token #'])
  }
  const options = ['BatchMode=yes', 'IdentitiesOnly=yes', 'StrictHostKeyChecking=yes', 'ConnectTimeout=15']
  return {
    ...process.env,
    LC_ALL: 'C',
    GIT_TERMINAL_PROMPT: '0',
    GIT_ALLOW_PROTOCOL: 'https:http:ssh',
    GIT_SSL_CAINFO: process.env['NODE_EXTRA_CA_CERTS'],
    GIT_SSH_COMMAND: `ssh -F /dev/null -i /tmp/key -o UserKnownHostsFile=/tmp/known_hosts -o ServerAliveInterval=20 -o ${options.join(' -o ')}`,
    GIT_CONFIG_COUNT: String(config.length),
    ...Object.fromEntries(
      config.flatMap(([key, value], at): [string, string | undefined][] => [
        [`GIT_CONFIG_KEY_${at}`, key],
        [`GIT_CONFIG_VALUE_${at}`, value],
      ]),
    ),
  }
}

/** A small repository can check out as a billion files. */
async function measure(onBytes: (total: number) => void, tooLarge: AbortController): Promise<void> {
  const du = async (option: string) =>
    parseInt(
      (await exec('du', ['-s', option, workPath]).catch((error: { stdout?: string }) => error)).stdout ?? '',
    ) || 0
  const bytes = await du('--bytes')
  const files = await du('--inodes')
  onBytes(bytes)
  if (bytes > limits.fetchBytes || files > limits.fetchFiles)
    tooLarge.abort(
      new ProblemError(
        'too_large',
        `The repository has more than ${formatBytes(limits.fetchBytes)} or ${limits.fetchFiles} files.`,
        { hint: 'Move the data out of the repository, and mount it as a dataset.' },
      ),
    )
}

async function removeMetadata(directory: string): Promise<void> {
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    const at = path.join(directory, entry.name)
    if (entry.name === '.git') await rm(at, { recursive: true })
    else if (entry.isDirectory()) await removeMetadata(at)
  }
}

function explained(
  error: Error & { code?: unknown; stderr?: string },
  { url, ref, login }: Request,
): ProblemError {
  const output = error.stderr?.trim() || error.message
  const { protocol, host, hostname, port } = serverUrl(url) as URL
  const setSecret = `submarine secret set ${login?.secret ?? 'NAME'} --url ${protocol}//${host}`
  const isSsh = protocol === 'ssh:'
  const access = login
    ? `Check that the secret ${login.secret} can read the repository.`
    : `For a private repository, store ${isSsh ? `an SSH key with \`${setSecret} --from-file KEY\`` : `a token with \`${setSecret}\``}.`
  const causes: [RegExp, string, string][] = [
    [/spawn git ENOENT|ssh: not found/, 'git or ssh is not installed on the node', 'Ask an admin to install both on the nodes.'],
    [/couldn't find remote ref HEAD/, 'the repository has no default branch', 'Add #BRANCH to the URL.'],
    [/couldn't find remote ref|Needed a single revision/, `it has no branch, tag or commit ${ref}`, 'List them with `git ls-remote URL`.'],
    [/Host key verification failed/, `the SSH host key of ${hostname} is unknown or has changed`, `Verify the output of \`ssh-keyscan ${port && `-p ${port} `}${hostname}\`, save it as FILE, and run \`${setSecret} --from-file KEY --known-hosts FILE\`.`],
    [/Authentication failed|could not read Username|Permission denied|error: 40[13]/, 'access was denied', access],
    [/not found|does not appear to be a git repo|not a git repo/i, 'the repository was not found', `Check the URL. ${access}`],
    [/Could not resolve host/, 'the host name was not found', 'Check the URL. The nodes must be able to resolve the name.'],
    [/certificate/i, "the server's certificate is not trusted", "Ask an admin to add its CA to the nodes' trust store, and to restart the agents."],
    [/transport '\w+' not allowed/, 'only HTTPS, HTTP and SSH URLs are allowed', 'Correct the URL in .gitmodules.'],
  ] // prettier-ignore
  const firstLine = output.split('\n').find((line) => /^(fatal|error|ssh):/.test(line)) ?? output
  const [
    ,
    cause = firstLine.slice(0, 300).replace(/\.$/, ''),
    hint = 'Check the URL, and that the nodes can reach the server.',
  ] = causes.find(([pattern]) => pattern.test(output)) ?? []
  const submodule = /submodule path '([^']{1,200})'/.exec(output)?.[1]
  const what = submodule ? `the submodule ${path.basename(submodule)} of ${url}` : url
  return new ProblemError('source_failed', `Failed to fetch ${what}: ${cause}.`, { hint })
}
