import { z } from 'zod'
import type { Route } from '../route.ts'
import {
  detachedGraceSeconds,
  keepAliveGraceSeconds,
  Shell,
  ShellInput,
  ShellOutput,
  ShellRequest,
} from '../../workload/shells.ts'

const path = '/experiments/{experiment}/tasks/{task}/shells/{shell}'

export const shellRoutes = {
  'shells.open': { method: 'PUT', path, summary: 'Run a command or shell in a running task; the client chooses the ID, so retries are safe', access: 'experiment:exec', body: ShellRequest, status: 201, reply: Shell, problems: ['not_found', 'conflict', 'precondition_failed', 'unsupported', 'busy', 'node_unreachable', 'outcome_unknown'] },
  'shells.output': {
    method: 'GET', path: `${path}/output`, summary: 'Stream the output of a shell until it ends', access: 'experiment:exec',
    query: z.object({ from: z.coerce.number().int().min(0).default(0).describe('Number of events already received.') }),
    status: 200, reply: ShellOutput, stream: 'events', problems: ['not_found', 'conflict', 'node_unreachable'],
  },
  'shells.input': { method: 'POST', path: `${path}/input`, summary: 'Send input or a new window size to a shell', access: 'experiment:exec', body: ShellInput, status: 204, problems: ['not_found', 'conflict', 'node_unreachable'] },
  'shells.close': { method: 'DELETE', path, summary: 'Close a shell and stop its processes', access: 'experiment:exec', status: 204, problems: ['not_found', 'conflict', 'node_unreachable'] },
  'shells.keep_alive': { method: 'POST', path: '/experiments/{experiment}/keep-alive', summary: `Keep an interactive experiment alive; it is stopped after ${keepAliveGraceSeconds} seconds without this request, or ${detachedGraceSeconds} if its command runs on a terminal`, access: 'experiment:exec', status: 204, problems: ['not_found', 'conflict', 'node_unreachable'] },
} as const satisfies Record<string, Route> // prettier-ignore
