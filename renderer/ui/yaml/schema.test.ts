import { expect, test } from 'vitest'
import { openApi } from '../../../contract/api/openapi.ts'
import { describe as describeAt, fieldsAt, type Help, pathAt, type Schema, valuesAt } from './schema.ts'

const named = (openApi('0') as unknown as { components: { schemas: Record<string, Schema> } }).components
  .schemas
const help: Help = { root: { $ref: '#/components/schemas/ExperimentInput' }, named }
const names = (path: string[]) => fieldsAt(help, path).map(([name]) => name)

test('the YAML editor finds the parent keys of a line from its indentation', () => {
  const lines = ['name: a', 'roles:', '  worker:', '    replicas: 2', '', '    ', 'x']
  expect(pathAt(lines, 5)).toEqual(['roles', 'worker'])
  expect(pathAt(lines, 2)).toEqual(['roles'])
  expect(pathAt(lines, 6)).toEqual([])
})

test('suggests YAML fields, values and descriptions from the OpenAPI schema', () => {
  expect(names([])).toEqual(expect.arrayContaining(['name', 'command', 'queue', 'roles']))
  expect(names(['roles', 'worker'])).toContain('replicas')
  expect(names(['environment'])).toEqual(['image'])
  expect(valuesAt(help, ['priority'])).toEqual(['low', 'normal', 'high'])
  expect(valuesAt(help, ['preemptible'])).toEqual(['true', 'false'])
  expect(describeAt(help, ['placement'])).toContain('pack')
  for (const name of names([])) expect(describeAt(help, [name]), name).toBeTruthy()
})
