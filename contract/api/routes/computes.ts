import { ComputeCheck, ComputeDefault } from '../../kinds/compute.ts'
import type { Route } from '../route.ts'

/** The routes that compute clusters have besides the routes of every kind. */
export const computeRoutes = {
  'computes.check': {
    method: 'POST',
    path: '/computes/{compute}/check',
    summary: 'Check a compute cluster; repeat the request on the same agent until it returns the findings',
    access: 'compute:edit',
    status: 200,
    reply: ComputeCheck,
    problems: ['not_found', 'limit_exceeded'],
  },
  'computeDefault.get': {
    method: 'GET',
    path: '/compute-default',
    summary: 'Get your default compute cluster',
    access: 'compute:read',
    status: 200,
    reply: ComputeDefault,
    problems: [],
  },
  'computeDefault.set': {
    method: 'PUT',
    path: '/compute-default',
    summary: 'Set your default compute cluster',
    access: 'environment:create',
    body: ComputeDefault,
    status: 200,
    reply: ComputeDefault,
    problems: ['not_found', 'outcome_unknown'],
  },
} as const satisfies Record<string, Route>
