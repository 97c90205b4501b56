import type { Plugin } from 'vite'
import { routes } from '../contract/api/routes.ts'

/**
 * Replaces the route table with a copy without schemas. The agent validates requests, and building the
 * schemas would dominate the console's start-up time.
 */
export function routeTable(): Plugin {
  // List the fields to drop, so that new fields are included by default.
  const dropped = new Set(['query', 'body', 'reply', 'summary', 'problems', 'status', 'upload'])
  const called = Object.entries(routes).map(([id, route]) => [
    id,
    Object.fromEntries(Object.entries(route).filter(([field]) => !dropped.has(field))),
  ])
  return {
    name: 'route-table',
    load(id) {
      if (!id.endsWith('/contract/api/routes.ts')) return undefined
      return `export const routes = ${JSON.stringify(Object.fromEntries(called))}`
    },
  }
}
