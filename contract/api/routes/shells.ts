import { z } from 'zod'
import type { Route } from '../route.ts'
import { Shell, ShellInput, ShellOutput, ShellRequest } from '../../workload/shells.ts'

const path = '/experiments/{experiment}/tasks/{task}/shells/{shell}'

export const shellRoutes = {
  'shells.open': { method: 'PUT', path, summary: 'Run a command or a shell in a running task; the caller chooses the id, so that a repeat runs nothing twice', access: 'experiment:exec', body: ShellRequest, status: 201, reply: Shell, problems: ['not_found', 'conflict', 'unsupported', 'busy', 'node_unreachable', 'outcome_unknown'] },
  'shells.output': {
    method: 'GET', path: `${path}/output`, summary: 'What it prints, until it ends', access: 'experiment:exec',
    query: z.object({ from: z.coerce.number().int().min(0).default(0).describe('So many events were received already.') }),
    status: 200, reply: ShellOutput, stream: 'events', problems: ['not_found', 'conflict', 'node_unreachable'],
  },
  'shells.input': { method: 'POST', path: `${path}/input`, summary: 'What is typed, and the size of the window', access: 'experiment:exec', body: ShellInput, status: 204, problems: ['not_found', 'conflict', 'node_unreachable'] },
  'shells.close': { method: 'DELETE', path, summary: 'End it, and what it runs', access: 'experiment:exec', status: 204, problems: ['not_found', 'conflict', 'node_unreachable'] },
} as const satisfies Record<string, Route> // prettier-ignore
