import { render } from '../../../contract/messages/cluster.ts'
import { volumeUses } from '../../../contract/kinds/volume.ts'
import { readableVersion } from '../../state/resources/models.ts'
import { storageSecretsOf } from '../../state/storage/storages.ts'
import { whyNotMountable } from '../../state/volumes/team-volumes.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { checkDataset } from '../inputs/datasets.ts'
import { readableInput } from '../inputs/inputs.ts'
import { openedSecret } from '../inputs/secrets/opened.ts'
import { checkPolicy } from './from-spec.ts'

/** Throws unless the owner may still use everything that a suspended attempt got at its start. */
export async function checkAccess(attempt: Attempt, context: RunnerContext): Promise<void> {
  const state = context.cluster.state()
  const { workload } = attempt
  const { owner, spec } = workload
  checkPolicy(attempt, context)
  for (const dataset of spec.datasets ?? []) checkDataset(state, owner, dataset)
  for (const input of spec.inputs ?? []) await readableInput(context, workload, input)
  const lost = spec.models?.find(({ model }) => !readableVersion(state, owner, model))
  if (lost) throw new Error(`${owner} can no longer read the model ${lost.model}`)
  const [refusal] = volumeUses(spec).flatMap((use) => whyNotMountable(state, workload, use) ?? [])
  if (refusal) throw new Error(render(refusal))
  for (const name of [...(spec.secrets ?? []).map((use) => use.name), ...storageSecretsOf(state, workload)])
    await openedSecret(attempt, context, name)
}
