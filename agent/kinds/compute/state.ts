import { ProblemError } from '../../../contract/index.ts'
import { localClusterNames } from '../../../contract/kinds/compute.ts'
import { activeOn, computeName, type ComputeRow, computesOf } from '../../state/scheduling/computes.ts'
import type { ResourceRow, State } from '../../state/state.ts'
import type { KindTable } from '../../state/core/kind-table.ts'
import { allEndpoints, mainRevision } from '../../state/resources/endpoints.ts'

/** After a change of one of these settings, a submitter would no longer find its jobs. */
const locationKeys = ['context', 'namespace', 'url', 'webhdfs', 'user', 'principal']

export const computeTable: KindTable<'compute'> = {
  deletion: 'permanent',
  refs: () => [],
  afterPut({ state }, row) {
    const name = computeName(row)
    const isTaken = computesOf(state).some((other) => other.id !== row.id && computeName(other) === name)
    if (isTaken || localClusterNames.includes(name))
      throw new ProblemError('conflict', `A compute cluster named ${name} already exists.`, {
        hint: 'Choose another name.',
      })
  },
  checkSpec({ state }, before, { settings }) {
    const key = locationKeys.find((one) => settings[one] !== (before as ComputeRow).spec.settings[one])
    if (key) checkIdle(state, before, `change the ${key} of`)
  },
  checkDelete({ state }, row) {
    checkIdle(state, row, 'delete')
    checkUnbound(state, computeName(row))
  },
}

/** An endpoint without replicas still needs its cluster when it wakes. */
function checkUnbound(state: State, name: string): void {
  const queues = [...state.queues.values()].filter(({ cluster }) => cluster === name)
  const endpoints = allEndpoints(state).filter((row) =>
    row.status.revisions.some(
      ({ revision, template }) => revision === mainRevision(row) && template.spec.cluster === name,
    ),
  )
  const users = [
    ...queues.map((one) => `queue ${one.name}`),
    ...endpoints.map(({ id }) => `endpoint ${id}`),
  ].sort()
  if (users.length)
    throw new ProblemError(
      'conflict',
      `Cannot delete the compute cluster ${name}. It is in use by: ${users.slice(0, 5).join(', ')}.`,
      {
        hint: 'Run `submarine cluster queue set NAME --no-cluster` for a queue. Move or delete an endpoint.',
      },
    )
}

function checkIdle(state: State, row: ResourceRow, verb: string): void {
  const ids = activeOn(state, row).map(({ id }) => id)
  if (ids.length)
    throw new ProblemError(
      'conflict',
      `Cannot ${verb} the compute cluster ${computeName(row)}. It is in use by: ${ids.slice(0, 5).join(', ')}.`,
      { hint: 'Stop those workloads, or wait until they end.' },
    )
}
