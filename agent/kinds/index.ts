import type { KindName } from '../../contract/kinds/index.ts'
import { computeTable } from './compute/state.ts'
import { datasetTable } from './dataset/state.ts'
import { endpointTable } from './endpoint/state.ts'
import { environmentTable } from './environment/state.ts'
import { modelTable } from './model/state.ts'
import { notebookTable } from './notebook/state.ts'
import { projectTable } from './project/state.ts'
import { notificationTable } from './notification/state.ts'
import { scheduleTable } from './schedule/state.ts'
import { secretTable } from './secret/state.ts'
import { storageTable } from './storage/state.ts'
import type { KindTable } from '../state/core/kind-table.ts'
import { templateTable } from './template/state.ts'
import { volumeTable } from './volume/state.ts'

/** The table definition of every kind. The compiler reports a kind that is missing. */
const kindTables: { readonly [K in KindName]: KindTable<K> } = {
  dataset: datasetTable,
  endpoint: endpointTable,
  environment: environmentTable,
  notebook: notebookTable,
  model: modelTable,
  project: projectTable,
  notification: notificationTable,
  schedule: scheduleTable,
  secret: secretTable,
  storage: storageTable,
  compute: computeTable,
  template: templateTable,
  volume: volumeTable,
}

/** Returns a kind's table for code that handles all kinds alike. */
export const tableOf = (kind: KindName) => kindTables[kind] as KindTable<KindName>
