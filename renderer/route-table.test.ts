import { expect, it } from 'vitest'
import { routes } from '../contract/api/routes.ts'
import { routeTable } from './route-table.ts'

it("the console bundle has each API route's method, path and permission, but no documentation", () => {
  const load = routeTable().load as (id: string) => string
  const table = JSON.parse(
    load('/contract/api/routes.ts').replace('export const routes = ', ''),
  ) as typeof routes
  for (const [id, { method, path, access }] of Object.entries(routes))
    expect(table[id as keyof typeof routes]).toMatchObject({ method, path, access })
  expect(JSON.stringify(table)).not.toContain('summary')
})
