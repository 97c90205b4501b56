import type { ComputeCommand } from './compute/commands.ts'
import type { EndpointCommand } from './endpoint/commands.ts'
import type { EnvironmentCommand } from './environment/commands.ts'
import type { FlowCommand } from './flow/commands.ts'
import type { MirrorCommand } from './mirror/commands.ts'
import type { ModelCommand } from './model/commands.ts'
import type { NotebookCommand } from './notebook/commands.ts'
import type { NotificationCommand } from './notification/commands.ts'
import type { ScheduleCommand } from './schedule/commands.ts'
import type { VolumeCommand } from './volume/commands.ts'
import type { HandoverCommand } from './handover/commands.ts'
import type { ProjectCommand } from './project/commands.ts'

/** The commands that kinds add to those of the core. */
export type KindCommand =
  | ComputeCommand
  | EndpointCommand
  | EnvironmentCommand
  | FlowCommand
  | HandoverCommand
  | MirrorCommand
  | ModelCommand
  | NotebookCommand
  | NotificationCommand
  | ProjectCommand
  | ScheduleCommand
  | VolumeCommand
