import type { Reason, StoredReason } from '../api/reason.ts'
import { after } from './after.ts'
import { catalog } from './catalog.ts'
import { data } from './data.ts'
import { devices } from './devices.ts'
import { doctor } from './doctor.ts'
import { upkeep } from './upkeep.ts'
import { endpoints } from './endpoints.ts'
import { events } from './events.ts'
import { failures } from './failures.ts'
import { flows } from './flows.ts'
import { gangs } from './gangs.ts'
import { gpuUse } from './gpu-use.ts'
import { kernels } from './kernels.ts'
import { models } from './models.ts'
import { hostAccounts } from './host-accounts.ts'
import { mounts } from './mounts.ts'
import { network } from './network.ts'
import { nodeHealth } from './node-health.ts'
import { reasons } from './reasons.ts'
import { remote } from './remote.ts'
import { rerun } from './rerun.ts'
import { resume } from './resume.ts'
import { servers } from './servers.ts'
import { scheduler } from './scheduler.ts'
import { sizing } from './sizing.ts'
import { supervision } from './supervision.ts'
import { suspension } from './suspension.ts'
import { tables } from './tables.ts'
import { transfers } from './transfers.ts'
import { unsaved } from './unsaved.ts'
import { volumes } from './volumes.ts'
import { workspaces } from './workspaces.ts'
import { warnings } from './warnings.ts'
import { handover } from './handover.ts'
import { jobScripts } from './job-scripts.ts'
import { waiting } from './waiting.ts'

/** Creates and renders what a cluster says: events, reasons and warnings. One catalog lets them nest. */
export const { message, render } = catalog({
  ...events,
  ...reasons,
  ...failures,
  ...scheduler,
  ...after,
  ...devices,
  ...transfers,
  ...unsaved,
  ...volumes,
  ...workspaces,
  ...endpoints,
  ...kernels,
  ...models,
  ...data,
  ...tables,
  ...mounts,
  ...hostAccounts,
  ...network,
  ...nodeHealth,
  ...gangs,
  ...gpuUse,
  ...handover,
  ...jobScripts,
  ...flows,
  ...remote,
  ...resume,
  ...rerun,
  ...servers,
  ...sizing,
  ...supervision,
  ...suspension,
  ...waiting,
  ...warnings,
  ...doctor,
  ...upkeep,
})

/** Returns a reason as the API shows it, with its English sentence. */
export function reasonView(reason: StoredReason): Required<Reason> & StoredReason
export function reasonView(reason: StoredReason | null | undefined): (Required<Reason> & StoredReason) | null
export function reasonView(reason: StoredReason | null | undefined): Reason | null {
  return reason ? { code: reason.code, message: render(reason.text), text: reason.text } : null
}
