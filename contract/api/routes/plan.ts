import { z } from 'zod'
import { consistency, type Route } from '../route.ts'
import { Explanation } from '../../workload/scheduling.ts'

/** The routes that explain why work is pending. */
export const planRoutes = {
  'experiments.explanation': {
    method: 'GET', path: '/experiments/{experiment}/explanation', summary: 'Explain why an experiment is pending, with its queue position, expected start and suggestions',
    access: 'experiment:read', query: z.object(consistency), status: 200, reply: Explanation, problems: ['not_found'],
  },
} as const satisfies Record<string, Route> // prettier-ignore
