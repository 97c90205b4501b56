import type { Command } from 'commander'
import type { FieldError } from '../contract/api/problem-schema.ts'

/** Options whose names differ from the fields that they set. */
const otherNames: Readonly<Record<string, string>> = {
  constraints: 'constraint',
  affinities: 'prefer',
  placement: 'spread',
  asOf: 'as-of',
  tags: 'tag',
  environment: 'image',
  'docker-image': 'image',
  starts_at: 'from',
  ends_at: 'to',
  gpus: 'gpu',
  holders: 'for',
  secrets: 'secret',
  mounts: 'mount',
  idle_seconds: 'idle-timeout',
  start_seconds: 'start-timeout',
}

/** Converts a JSON pointer to a field name: `/resources/memory` becomes `resources.memory`. */
export function fieldName(pointer: string): string {
  const keys = keysOf(pointer)
  return (
    (['path', 'query', 'header'].includes(keys[0] ?? '') ? keys.slice(1) : keys).join('.') || '(top level)'
  )
}

/** Returns the option or argument that set a field. For `run`, `/resources/gpu.model` becomes `--gpu-model`. */
export function optionForField(command: Command, pointer: string): string {
  const keys = keysOf(pointer)
  if (keys[0] === 'path' && command.registeredArguments[0]?.name() === 'name') return 'name'
  if (keys[0] === 'environment' && command.getOptionValue('environment')) return '--environment'
  if (keys[0] === 'kernel' && ['python', 'asOf'].includes(keys[1] ?? '')) keys.shift()
  for (const [at, key] of keys.entries()) {
    const plain = key.replace(/_seconds$/, '').replaceAll(/[._]/g, '-')
    const name = otherNames[key] ?? plain
    if (command.options.some(({ long }) => long === `--${name}`))
      return key === 'env' && keys[at + 1] ? `--env ${keys[at + 1]}` : `--${name}`
    if (command.registeredArguments.some((argument) => argument.name() === name)) return name
  }
  return fieldName(pointer)
}

export const fieldLine = ({ pointer, message }: FieldError, nameOf = fieldName): string =>
  `${nameOf(pointer)}  ${message}`

export const keysOf = (pointer: string): string[] =>
  pointer
    .split('/')
    .slice(1)
    .map((key) => key.replaceAll('~1', '/').replaceAll('~0', '~'))
