import { formatBytes, jsonBytes, limits, ProblemError } from '../../../../contract/index.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import type { CommandOf } from '../../../state/commands.ts'
import { builtInRuntimes } from './runtime-catalog.ts'
import type { Transaction } from '../../../state/core/transaction.ts'

export function putRuntime(tx: Transaction, { name, change }: CommandOf<'runtime.put'>): void {
  const before = tx.get('runtimes', name)
  // Otherwise replicas with GPUs would keep the image that the admin wants to replace.
  const settings = {
    ...before?.settings,
    ...('image' in change && { gpu_image: null, environment: null }),
    ...change,
  }
  if (jsonBytes(settings) > limits.runtimeBytes || (!before && tx.state.runtimes.size >= limits.runtimes))
    throw new ProblemError(
      'conflict',
      `Cannot save runtime ${name}: a cluster can have ${limits.runtimes} added or edited runtimes of ${formatBytes(limits.runtimeBytes)} each.`,
    )
  tx.put('runtimes', name, { settings })
  const key = before || builtInRuntimes.has(name) ? 'resource.updated' : 'resource.created'
  tx.event(
    'runtime.changed',
    { kind: 'runtime', id: name },
    message(key, { who: tx.who, kind: 'runtime', id: name }),
  )
}

export function deleteRuntime(tx: Transaction, { name }: CommandOf<'runtime.delete'>): void {
  const isBuiltIn = builtInRuntimes.has(name)
  if (isBuiltIn && !tx.get('runtimes', name))
    throw new ProblemError('conflict', `Runtime ${name} is built in, and has no changes to reset.`)
  tx.getOrThrow('runtimes', name, 'runtime')
  tx.delete('runtimes', name)
  const text = isBuiltIn
    ? message('runtime.reset', { who: tx.who, name })
    : message('resource.deleted', { who: tx.who, kind: 'runtime', id: name })
  tx.event('runtime.deleted', { kind: 'runtime', id: name }, text)
}
