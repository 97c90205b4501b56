import { z } from 'zod'
import { consistency, type Route } from '../route.ts'

export const ClusterSetting = z
  .object({ name: z.string(), value: z.string(), default: z.string(), description: z.string() })
  .meta({ id: 'ClusterSetting' })
export type ClusterSetting = z.infer<typeof ClusterSetting>

const SettingInput = z.strictObject({
  value: z
    .string()
    .max(4096)
    .nullable()
    .describe('The value as text, such as 50Mi. Null restores the default.'),
})

export const configRoutes = {
  'config.get': { method: 'GET', path: '/config', summary: 'Get the cluster settings', access: 'cluster:read', query: z.object(consistency), status: 200, reply: z.object({ items: z.array(ClusterSetting) }), problems: [] },
  'config.set': { method: 'PUT', path: '/config/{setting}', summary: "Change a cluster setting; this also needs the setting's own permission", access: 'cluster:admin', body: SettingInput, status: 200, reply: ClusterSetting, problems: ['not_found', 'conflict', 'outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
