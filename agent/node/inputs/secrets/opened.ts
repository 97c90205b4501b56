import { failedWith } from '../../../../contract/index.ts'
import { resourceId } from '../../../../contract/kinds/define.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import { StartFailure } from '../../attempt/runtime.ts'
import type { Attempt } from '../../attempt/attempt.ts'
import type { RunnerContext } from '../../attempt/context.ts'
import type { SecretReader } from '../../../sandbox/sources.ts'

/** Returns a decrypted secret for an attempt. Throws StartFailure if access is denied; other errors are temporary. */
export async function openedSecret(
  { task, workload }: Pick<Attempt, 'task' | 'workload'>,
  { secretFor }: Pick<RunnerContext, 'secretFor'>,
  name: string,
): Promise<Buffer> {
  if (!secretFor) throw new StartFailure('secret_refused', message('secret.unavailable'))
  const request = { task: task.id, attempt: task.attempt, id: resourceId(workload.owner, name) }
  return Buffer.from(await secretFor(request).catch(refused), 'base64')
}

/** Returns the access of an attempt to its owner's credentials for storages. */
export const secretReader = (
  attempt: Pick<Attempt, 'task' | 'workload'>,
  context: Pick<RunnerContext, 'cluster' | 'secretFor'>,
): SecretReader => ({
  state: context.cluster.state(),
  user: attempt.workload.owner,
  open: ({ id }) => openedSecret(attempt, context, id),
})

function refused(error: unknown): never {
  if (failedWith(error, 'forbidden'))
    throw new StartFailure('secret_refused', message('verbatim', { text: error.message }), error)
  throw error
}
