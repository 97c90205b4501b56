import { z } from 'zod'
import { KerberosSettings } from '../../cluster/kerberos.ts'
import { consistency, type Route } from '../route.ts'

export const kerberosRoutes = {
  'kerberos.get': { method: 'GET', path: '/kerberos', summary: 'List the Kerberos realms that tasks can get tickets from', access: 'kerberos:read', query: z.object(consistency), status: 200, reply: KerberosSettings, problems: [] },
  'kerberos.set': { method: 'PUT', path: '/kerberos', summary: 'Set the Kerberos realms and their key distribution centers (KDCs)', access: 'kerberos:admin', body: KerberosSettings, status: 200, reply: KerberosSettings, problems: ['outcome_unknown'] },
} as const satisfies Record<string, Route> // prettier-ignore
