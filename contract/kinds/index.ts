import type { z } from 'zod'
import { computeKind } from './compute.ts'
import { datasetKind } from './dataset.ts'
import { endpointKind } from './endpoint.ts'
import { environmentKind } from './environment.ts'
import { modelKind } from './model.ts'
import { notebookKind } from './notebook.ts'
import { projectKind } from './project.ts'
import { notificationKind } from './notification.ts'
import { scheduleKind } from './schedule.ts'
import { secretKind } from './secret.ts'
import { storageKind } from './storage.ts'
import { templateKind } from './template.ts'
import { volumeKind } from './volume.ts'

/** Every kind of resource, by name. docs/recipes.md shows how to add one. */
export const kinds = {
  project: projectKind,
  template: templateKind,
  notebook: notebookKind,
  dataset: datasetKind,
  model: modelKind,
  endpoint: endpointKind,
  environment: environmentKind,
  notification: notificationKind,
  schedule: scheduleKind,
  secret: secretKind,
  volume: volumeKind,
  storage: storageKind,
  compute: computeKind,
}

export type KindName = keyof typeof kinds
export const kindNames = Object.keys(kinds) as KindName[]
export const isKindName = (name: string): name is KindName => Object.hasOwn(kinds, name)

export type Kind<K extends KindName = KindName> = (typeof kinds)[K]
/** A resource as the API returns it. */
export type ResourceOf<K extends KindName> = z.output<Kind<K>['resource']>
/** The stored fields of a kind. */
export type SpecOf<K extends KindName> = z.output<Kind<K>['spec']>
/** The validated body of a PUT. */
export type InputOf<K extends KindName> = z.output<Kind<K>['input']>

const parentCommands: Partial<Record<KindName, string>> = { compute: 'cluster ', notification: 'account ' }

/** Returns the CLI command that manages a kind, such as `secret` or `cluster compute`. */
export const commandOfKind = (kind: KindName): string => (parentCommands[kind] ?? '') + kind
