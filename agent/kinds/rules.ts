import type { Rules } from '../state/core/transaction.ts'
import type { KindCommand } from './commands.ts'
import { computeRules } from './compute/rules.ts'
import { endpointRules } from './endpoint/rules.ts'
import { environmentRules } from './environment/rules.ts'
import { flowRules } from './flow/rules.ts'
import { mirrorRules } from './mirror/rules.ts'
import { modelRules } from './model/rules.ts'
import { notebookRules } from './notebook/rules.ts'
import { notificationRules } from './notification/rules.ts'
import { scheduleRules } from './schedule/rules.ts'
import { volumeRules } from './volume/rules.ts'
import { handoverRules } from './handover/rules.ts'
import { projectRules } from './project/rules.ts'

/** The rules of every kind. The compiler reports a command that has none. */
export const kindRules: Rules<KindCommand> = {
  ...computeRules,
  ...endpointRules,
  ...environmentRules,
  ...flowRules,
  ...handoverRules,
  ...mirrorRules,
  ...modelRules,
  ...notebookRules,
  ...notificationRules,
  ...projectRules,
  ...scheduleRules,
  ...volumeRules,
}
