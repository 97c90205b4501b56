import { chmod, mkdir, readFile, rm, statfs, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { fileOfSecret, ProblemError } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { type Launch, StartFailure } from '../../attempt/runtime.ts'
import type { Attempt } from '../../attempt/attempt.ts'
import type { RunnerContext } from '../../attempt/context.ts'
import { openedSecret, secretReader } from './opened.ts'
import { giveTicket } from './ticket.ts'
import { storageSettings } from './storages.ts'
import { credentialsIn } from './mask.ts'

/** The file system type that statfs(2) returns for tmpfs. */
const tmpfs = 0x01021994

/**
 * Prepares the secrets of an attempt: files and a Kerberos ticket on tmpfs, and environment variables. Throws
 * StartFailure if access is denied; other errors are temporary.
 */
export async function secretsOf(attempt: Attempt, context: RunnerContext): Promise<Launch['secrets']> {
  const { task, workload } = attempt
  const { folders } = context
  const { secrets: uses = [], storages = [] } = workload.spec
  if (!hasSecrets(attempt, context)) return undefined
  const { secrets: directory, masked } = folders.of(task.id, task.attempt)
  await createDirectory(directory)
  const env = storages.length ? await giveStorages(attempt, context, directory) : {}
  const values = credentialsIn(env)
  for (const { name, env: variable, file = fileOfSecret(name), ticket } of uses) {
    if (ticket) {
      await giveTicket(attempt, context, name)
      continue
    }
    const value = await openedSecret(attempt, context, name)
    values.push(value.toString())
    if (variable !== undefined) env[variable] = textOf(value, name)
    else await writeSecret(path.join(directory, file), value)
  }
  await writeFile(masked, JSON.stringify(values), { mode: 0o600 })
  return { env, folder: directory, ...(uses.some(({ ticket }) => ticket) ? { ticket: true } : {}) }
}

const hasSecrets = ({ workload: { spec } }: Attempt, { secretFor }: RunnerContext) =>
  !!secretFor && (!!spec.secrets?.length || !!spec.storages?.some(({ path }) => !path))

/** Returns the values that an attempt received, even if they were changed since. Throws if a reboot has erased them. */
export async function givenSecrets(attempt: Attempt, context: RunnerContext): Promise<string[]> {
  if (!hasSecrets(attempt, context)) return []
  const { masked } = context.folders.of(attempt.task.id, attempt.task.attempt)
  return JSON.parse(await readFile(masked, 'utf8')) as string[]
}

/** Writes the settings of the attempt's storages next to its secrets, and returns their variables. */
async function giveStorages(attempt: Attempt, context: RunnerContext, directory: string) {
  const { workload, task } = attempt
  // The name of a secret's file cannot begin with a dot.
  const name = '.storages'
  const { env, files } = await storageSettings(
    secretReader(attempt, context),
    workload,
    `/run/secrets/${name}`,
  ).catch((error: unknown) => {
    if (!(error instanceof ProblemError) || error.status >= 500) throw error
    throw new StartFailure(
      'storage_failed',
      message('sentences', { all: [error.message, error.hint] }),
      error,
    )
  })
  for (const [file, text] of Object.entries(files)) {
    await mkdir(path.join(directory, name), { recursive: true })
    await chmod(path.join(directory, name), 0o755)
    await writeSecret(path.join(directory, name, file), Buffer.from(text))
  }
  for (const variable of Object.keys(workload.spec.roles[task.role]?.env ?? {})) delete env[variable]
  return env
}

/** Only the agent can enter the parent directory, so the contents can be open to any container user. */
async function createDirectory(directory: string): Promise<void> {
  const above = path.dirname(directory)
  await mkdir(above, { recursive: true, mode: 0o700 })
  await chmod(above, 0o700)
  if ((await statfs(above)).type !== tmpfs)
    throw new StartFailure('secret_refused', message('secret.not_tmpfs', { path: path.dirname(above) }))
  await rm(directory, { recursive: true, force: true })
  await mkdir(directory)
  await chmod(directory, 0o755)
}

async function writeSecret(file: string, value: Buffer): Promise<void> {
  await writeFile(file, value, { flag: 'wx', mode: 0o400 })
  await chmod(file, 0o444)
}

function textOf(value: Buffer, name: string): string {
  const text = value.toString('utf8')
  if (text.includes('\0') || !Buffer.from(text).equals(value))
    throw new StartFailure('secret_refused', message('secret.not_text', { name }))
  return text
}
