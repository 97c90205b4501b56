import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { type RouteId, routes } from '../contract/api/routes.ts'
import { resourceRoutes } from '../contract/api/routes/resources.ts'

/** The routes that the CLI does not call, each with the reason. */
const forOthers: Partial<Record<RouteId, string>> = {
  'openapi.get': 'a document for programs',
  'cli.commands': 'the console shows them to users who have no CLI yet',
  'cli.file': 'the installers download them',
  'endpoints.invoke': 'the console uses it; the CLI calls the gateway',
  'endpoints.upload': 'the console uses it; the CLI calls the gateway',
  'cluster.join': 'agents call it',
  'backups.run': 'the console uses it; the CLI repeats `cluster backup`',
  'identityProviders.public': 'the buttons of the login page',
  'login.begin': 'browsers are sent there',
  'login.end': 'browsers are sent there',
  'login.callback': 'browsers are sent there',
  'experiments.log_metrics': 'tasks report their own metrics',
  'mirror.report': 'tasks and builds call it',
  'projects.keys': 'the column chooser uses it',
  'runs.counts': 'the project list uses it',
  'runs.series': 'charts use it',
  'runs.media': 'the media panels use it',
  'runs.create': 'training code calls it',
  'runs.log': 'training code calls it',
  'runs.upload': 'training code calls it',
  'images.remove': 'the CLI deletes with a plan',
  'users.delete': 'the CLI deletes with a plan',
  'teams.delete': 'the CLI deletes with a plan',
  'models.delete_version': 'the CLI deletes with a plan',
  'sweeps.sample': 'the sampler of a sweep calls it',
  'workspace.list': 'sessions call it',
  'workspace.read': 'sessions call it',
  'workspace.save': 'sessions call it',
  'workspace.move': 'sessions call it',
  'workspace.event_files': 'sessions call it',
  'workspace.event_file': 'sessions call it',
  'workspace.report': 'sessions call it',
  'workspace.idle': 'sessions call it',
}

it('every API route has a CLI command or is listed as an exception', async () => {
  const names = await readdir(import.meta.dirname, { recursive: true })
  const files = names.filter((name) => /\.ts$/.test(name) && !/\.test\.ts$|^testing/.test(name))
  // Shells, transfers and joins use code that the console shares.
  const texts = [
    ...files,
    '../contract/api/shell-client.ts',
    '../contract/api/all-pages.ts',
    '../contract/trees/upload.ts',
    '../contract/trees/large-files.ts',
    '../contract/api/image-upload.ts',
    '../client/transfer/fetch-files.ts',
    '../onboarding/install/download.ts',
  ].map((name) => readFile(path.join(import.meta.dirname, name), 'utf8'))
  const source = (await Promise.all(texts)).join('\n')
  // Every kind of resource gets all verbs but `set` from commands/resources.ts.
  const isGeneric = (id: string) => id in resourceRoutes && !id.endsWith('.put')
  const without = Object.keys(routes).filter((id) => !isGeneric(id) && !source.includes(`'${id}'`))
  expect(without).toEqual(Object.keys(routes).filter((id) => id in forOthers))
})
