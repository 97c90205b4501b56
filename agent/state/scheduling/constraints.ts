import { canRunCuda, type Constraint, type Gpu, type GpuNeed, parseBytes } from '../../../contract/index.ts'
import { isPathConstraint, pathStatusOn } from './host-paths.ts'
import type { NodeRow } from '../state.ts'
import { isVolumeConstraint } from '../volumes/queries.ts'
import { isKind } from './capacity.ts'
import { hasCached, isCacheConstraint } from './datasets.ts'
import { codeIn, isCodeConstraint } from './gpu-code.ts'
import { isCudaConstraint, meetsCuda } from '../images/image-cuda.ts'

/**
 * Returns whether a node meets a constraint. A GPU constraint needs at least one matching GPU, which `usableGpu` then
 * selects.
 */
export function meets(node: NodeRow, constraint: Constraint): boolean {
  if (isVolumeConstraint(constraint))
    return constraint.operator === 'exists'
      ? node.inventory?.docker?.id_mapped_mounts !== false
      : node.id === constraint.values[0]
  if (isCacheConstraint(constraint)) return hasCached(node, constraint.values[0])
  if (isCudaConstraint(constraint)) return meetsCuda(node, constraint.values[0] ?? '')
  if (isPathConstraint(constraint)) return pathStatusOn(node, constraint) === 'found'
  if (!constraint.attribute.startsWith('gpu.'))
    return holds(constraint, attributeOf(node, constraint.attribute))
  const gpus = node.inventory?.gpus ?? []
  // A role without GPUs, such as a parameter server, may run on a node that has none.
  if (isCodeConstraint(constraint) && !gpus.length) return true
  if (constraint.operator === 'not exists')
    return !gpus.some((gpu) => gpuAttribute(gpu, constraint.attribute) !== undefined)
  return gpus.some((gpu) => holdsFor(gpu, constraint))
}

/** Returns whether a device meets a task's request and constraints. The planner and `apply` both use it. */
export function usableGpu(
  gpu: Gpu | undefined,
  need: GpuNeed | undefined,
  constraints: readonly Constraint[],
): boolean {
  if (!isKind(gpu, need ?? {})) return false
  return constraints.every((one) => !one.attribute.startsWith('gpu.') || holdsFor(gpu, one))
}

function holdsFor(gpu: Gpu | undefined, constraint: Constraint): boolean {
  if (isCodeConstraint(constraint)) return !gpu || canRunCuda(gpu, codeIn(constraint))
  return holds(constraint, gpu && gpuAttribute(gpu, constraint.attribute))
}

function attributeOf(node: NodeRow, attribute: string): string | undefined {
  if (attribute === 'node') return node.name
  if (attribute === 'arch') return node.inventory?.arch
  if (attribute === 'kernel') return node.inventory?.kernel
  if (attribute === 'kerberos') return node.inventory?.kerberos
  if (attribute.startsWith('label.')) return node.labels?.[attribute.slice('label.'.length)]
  return undefined
}

function gpuAttribute(gpu: Gpu, attribute: string): string | undefined {
  // Only the doctor sets this attribute.
  if (attribute === 'gpu.uuid') return gpu.uuid
  if (attribute === 'gpu.model') return gpu.model
  if (attribute === 'gpu.memory') return gpu.memory?.toString()
  if (attribute === 'gpu.driver') return gpu.driver
  return attribute === 'gpu.cuda' ? gpu.cuda : undefined
}

function holds({ attribute, operator, values }: Constraint, actual: string | undefined): boolean {
  if (operator === 'exists') return actual !== undefined
  if (operator === 'not exists') return actual === undefined
  const equal = (value: string) => actual !== undefined && isSame(attribute, actual, value)
  if (operator === '=' || operator === 'in') return values.some(equal)
  if (operator === '!=' || operator === 'not in') return !values.some(equal)
  if (actual === undefined || values[0] === undefined) return false
  const order = compare(attribute, actual, values[0])
  return operator === '>=' ? order >= 0 : order <= 0
}

/** Compares attribute values for equality. GPU models match by substring, as in a GPU request. */
function isSame(attribute: string, actual: string, value: string): boolean {
  if (attribute === 'gpu.model') return actual.toLowerCase().includes(value.toLowerCase())
  return actual === value || compare(attribute, actual, value) === 0
}

/** Compares GPU memory in bytes, and other values segment by segment, numerically where possible. */
function compare(attribute: string, a: string, b: string): number {
  if (attribute === 'gpu.memory') {
    const x = parseBytes(a)
    const y = parseBytes(b)
    return typeof x === 'number' && typeof y === 'number' ? x - y : NaN
  }
  const x = a.split(/[.-]/)
  const y = b.split(/[.-]/)
  for (let at = 0; at < Math.max(x.length, y.length); at++) {
    const p = x[at] ?? '0'
    const q = y[at] ?? '0'
    const numeric = /^\d+$/.test(p) && /^\d+$/.test(q)
    const order = numeric ? Number(p) - Number(q) : p < q ? -1 : p > q ? 1 : 0
    if (order !== 0) return order
  }
  return 0
}
