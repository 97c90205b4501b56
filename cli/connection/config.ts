import { chmod, readFile, rename, rm, stat, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { randomBytes } from 'node:crypto'
import { z } from 'zod'
import type { Terminal } from '../terminal.ts'
import { UsageError } from '../failure.ts'
import { makeDirectory } from './directory.ts'

const Context = z.strictObject({
  name: z.string().min(1),
  cluster: z.strictObject({ id: z.string(), name: z.string() }),
  /** Agent origins in the order in which they are tried. The one that responded last comes first. */
  addresses: z.array(z.string()).min(1),
  /** The cluster's CA certificate. Absent only for plain HTTP on localhost. */
  ca: z.string().optional(),
  /** The SSH route to the agents, written like ProxyJump. Absent if they are reached directly. */
  ssh: z.string().optional(),
  /** The address that had a publicly trusted certificate at login, such as that of a reverse proxy. */
  public_origin: z.string().optional(),
  /** Absent until the first login. */
  user: z.string().optional(),
  token: z.string().optional(),
  expires_at: z.string().optional(),
})
export type Context = z.infer<typeof Context>

const Config = z.strictObject({
  version: z.literal(1),
  current: z.string().optional(),
  contexts: z.array(Context),
})
export type Config = z.infer<typeof Config>

export function configPath(env: Terminal['env']): string {
  if (env.SUBMARINE_CONFIG) return env.SUBMARINE_CONFIG
  const base = env.XDG_CONFIG_HOME || path.join(env.HOME || os.homedir(), '.config')
  return path.join(base, 'submarine', 'config.json')
}

export async function loadConfig(terminal: Terminal): Promise<Config> {
  const file = configPath(terminal.env)
  let text: string
  try {
    text = await readFile(file, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return { version: 1, contexts: [] }
    throw error
  }
  await keepPrivate(terminal, file)
  let json: unknown
  try {
    json = JSON.parse(text)
  } catch {
    json = undefined
  }
  // Compiling the schema would cost more than this one parse.
  const parsed = Config.safeParse(json, { jitless: true })
  if (parsed.success) return parsed.data
  throw new UsageError(
    `${file} is not a valid configuration file.`,
    'Move or delete the file, then log in again.',
  )
}

/** The file holds tokens, so this restores mode 0600 and warns if other users could read it. */
async function keepPrivate(terminal: Terminal, file: string): Promise<void> {
  if (process.platform === 'win32' || ((await stat(file)).mode & 0o077) === 0) return
  await chmod(file, 0o600)
  terminal.err(
    `warning: ${file} was readable by other users. Its mode is now 0600. Log in again to get a new token.\n`,
  )
}

/** Saves the configuration atomically: a crash leaves either the old file or the new one. */
export async function saveConfig(terminal: Terminal, config: Config): Promise<void> {
  const file = configPath(terminal.env)
  await makeDirectory(path.dirname(file), 0o700)
  const beside = `${file}.${randomBytes(6).toString('hex')}`
  try {
    await writeFile(beside, JSON.stringify(config, null, 2) + '\n', { mode: 0o600, flag: 'wx' })
    await rename(beside, file)
  } catch (error) {
    await rm(beside, { force: true })
    throw error
  }
}

export function findContext(config: Config, name: string): Context {
  const found = config.contexts.find((c) => c.name === name)
  if (found) return found
  const known = config.contexts.map((c) => c.name).join(', ')
  throw new UsageError(
    `Context ${JSON.stringify(name)} not found.`,
    known ? `Available contexts: ${known}.` : 'Run `submarine login ADDRESS` first.',
  )
}

/** Returns the default context name: the cluster's name, or USER@CLUSTER if another user's context has that name. */
export function defaultContextName({ contexts }: Config, cluster: string, user: string): string {
  const other = contexts.find(({ name }) => name === cluster)
  return other?.user !== undefined && other.user !== user ? `${user}@${cluster}` : cluster
}

/** Returns the configuration with this context added, or replaced, and made current. */
export function withContext(config: Config, context: Context): Config {
  const others = config.contexts.filter((c) => c.name !== context.name)
  return { version: 1, current: context.name, contexts: [...others, context] }
}
