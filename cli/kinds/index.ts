import type { KindName } from '../../contract/kinds/index.ts'
import { computeCommand } from './compute.ts'
import { datasetCommand } from './dataset.ts'
import { endpointCommand } from './endpoint.ts'
import { environmentCommand } from './environment.ts'
import type { KindCommand } from './kind-command.ts'
import { modelCommand } from './model.ts'
import { notebookCommand } from './notebook.ts'
import { projectCommand } from './project.ts'
import { notificationCommand } from './notification.ts'
import { scheduleCommand } from './schedule.ts'
import { secretCommand } from './secret.ts'
import { storageCommand } from './storage.ts'
import { templateCommand } from './template.ts'
import { volumeCommand } from './volume.ts'

/** The command of every kind. The compiler reports a kind that is missing. */
export const kindCommands: { readonly [K in KindName]: KindCommand<K> } = {
  dataset: datasetCommand,
  endpoint: endpointCommand,
  environment: environmentCommand,
  model: modelCommand,
  notebook: notebookCommand,
  project: projectCommand,
  notification: notificationCommand,
  schedule: scheduleCommand,
  secret: secretCommand,
  storage: storageCommand,
  compute: computeCommand,
  template: templateCommand,
  volume: volumeCommand,
}
