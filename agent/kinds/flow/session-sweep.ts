// The owner can submit a session's sweep again with all their rights, so no trial may ask for more than the session has.
import { type Document, isDocument, omitFields, pickFields } from '../../../contract/flows/document.ts'
import { sizeOf, type Sweep } from '../../../contract/flows/sweep.ts'
import { deniedToSession } from '../../state/users/session-login.ts'
import { trialDocument } from './documents.ts'
import { extremesOf, valuesOf } from './search.ts'

/** No value of these fields gives a trial access to more. */
const plainFields = ['name', 'description', 'tags', 'command', 'env', 'parameters', 'resources', 'timeout']
/** The credentials for these are checked only when a trial fetches them. */
const fetchedFields = ['code', 'localize_artifacts']
const maxTrials = 100

function withoutPlainFields(document: Document): Document {
  if (!isDocument(document.roles)) return omitFields(document, plainFields)
  const roles = Object.values(document.roles).map((role) =>
    isDocument(role) ? omitFields(role, plainFields) : role,
  )
  return { ...omitFields(document, plainFields), roles }
}

/**
 * Yields a trial for each combination of the parameters that can choose secrets, mounts and the like. Throws ProblemError
 * `forbidden` if they cannot all be checked.
 */
export function* trialsToAuthorize(document: Document, sweep: Sweep): Generator<Document> {
  const [first = {}] = extremesOf(sweep)
  if (JSON.stringify(pickFields(document, fetchedFields)).includes('{{'))
    throw deniedToSession("use a sweep's parameters in its code or downloads")
  const { used } = trialDocument(withoutPlainFields(document), first)
  const varied = Object.entries(sweep.parameters).filter(([name]) => used.has(name))
  const count = varied.reduce((product, [, one]) => product * sizeOf(one), 1)
  if (count > maxTrials)
    throw deniedToSession(
      `sweep over more than ${maxTrials} values of ${[...used].join(', ')} outside the command, variables and resources`,
    )
  const grid = { ...sweep, algorithm: 'grid' as const, parameters: Object.fromEntries(varied) }
  for (let trial = 0; trial < count; trial++)
    yield trialDocument(document, { ...first, ...valuesOf(grid, trial) }).document
}
