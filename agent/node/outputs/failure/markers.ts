// Evaluates environment markers (PEP 508) for a task on Linux.
import { setImmediate as nextIteration } from 'node:timers/promises'
import * as pep440 from '@renovatebot/pep440'
import { type EnvironmentMarker, parsePipRequirementsLine } from 'pip-requirements-js'
import type { MirrorMissInput } from '../../../../contract/mirror/mirror.ts'

/** In characters. Parsing blocks the agent. */
const maxLength = 500

/** Returns whether a marker may be true. Unknown variables, and invalid or very long markers, count as true. */
export async function mayApply(marker: string, { python, arch }: MirrorMissInput): Promise<boolean> {
  if (marker.length > maxLength) return true
  await nextIteration()
  try {
    const line = parsePipRequirementsLine(`name;${marker}`)
    if (line?.type !== 'ProjectName' || !line.environmentMarkerTree) return true
    return holds(line.environmentMarkerTree, {
      os_name: 'posix',
      sys_platform: 'linux',
      platform_system: 'Linux',
      platform_machine: arch === 'arm64' ? 'aarch64' : 'x86_64',
      implementation_name: 'cpython',
      platform_python_implementation: 'CPython',
      python_version: python,
      python_full_version: python && `${python}.99`,
    })
  } catch {
    return true
  }
}

function holds(marker: EnvironmentMarker, values: Record<string, string | undefined>): boolean {
  if (marker.operator === 'and') return holds(marker.left, values) && holds(marker.right, values)
  if (marker.operator === 'or') return holds(marker.left, values) || holds(marker.right, values)
  const operator: string = marker.operator
  const [left, right] = ([marker.left, marker.right] as string[]).map((word) =>
    /^["']/.test(word) ? word.slice(1, -1) : values[word],
  )
  if (left === undefined || right === undefined) return true
  if (operator.endsWith('in')) return right.includes(left) === (operator === 'in')
  if (pep440.valid(left) && pep440.validRange(operator + right))
    return pep440.satisfies(left, operator + right)
  return operator === '==' ? left === right : operator !== '!=' || left !== right
}
