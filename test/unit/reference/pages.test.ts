import { expect, it } from 'vitest'
import { apiPage } from './api.ts'
import { cliPage } from './cli.ts'
import { configPage } from './config.ts'
import { eventsPage } from './events.ts'
import { specPage } from './spec.ts'

it.each(
  Object.entries({ spec: specPage, cli: cliPage, api: apiPage, events: eventsPage, config: configPage }),
)('docs/reference/%s.md is up to date (to update it, run `npm run docs`)', (name, generate) =>
  expect(generate()).toMatchFileSnapshot(`../../../docs/reference/${name}.md`),
)
