import { expect, it, onTestFinished } from 'vitest'
import type { z } from 'zod'
import { mlflowRoutes } from '../../../agent/compat/mlflow/index.ts'
import { submarineRoutes } from '../../../agent/compat/submarine/index.ts'
import { serve } from '../../../agent/http/testing/served.ts'
import { routes } from '../../../contract/index.ts'

type Schemas = { readonly access: string } & Partial<Record<'body' | 'query' | 'schema', z.ZodType>>

it('every API route checks the length of a string before it matches a regular expression', () => {
  const late: string[] = []
  for (const [name, { body, query, schema }] of Object.entries<Schemas>({
    ...routes,
    ...mlflowRoutes,
    ...submarineRoutes,
  }))
    for (const one of [body, query, schema])
      one?.toJSONSchema({
        io: 'input',
        unrepresentable: 'any',
        override({ zodSchema: { _zod }, path }) {
          const checks = (_zod.def.checks ?? []).map((check) => check._zod.def)
          const pattern = checks.findIndex(({ check }) => check === 'string_format' || check === 'custom')
          const length = checks.findIndex(({ check }) => check === 'max_length')
          if (
            _zod.def.type === 'string' &&
            pattern >= 0 &&
            length >= 0 &&
            (pattern < length || !checks[length]?.abort)
          )
            late.push(`${name}: ${path.join('.')}`)
        },
      })
  expect(late, 'Use line(), or begin with .max(N, { abort: true }).').toEqual([])
})

it("the REST, MLflow and Apache Submarine APIs check a token's scope before parsing the body", async () => {
  const served = await serve()
  onTestFinished(() => served.close())
  const token = served.world.apiToken('admin', { scopes: ['endpoint:call'] })
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  for (const path of ['/api/v2/users', '/api/v1/experiment', '/mlflow/api/2.0/mlflow/runs/create'])
    expect((await served.fetch(path, { method: 'POST', headers, body: '{' })).status, path).toBe(403)
})
