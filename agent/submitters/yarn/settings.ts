import { z } from 'zod'
import type { Connection } from '../../../contract/submitter.ts'

const HttpUrl = z.url({ protocol: /^https?$/, error: 'expected an http:// or https:// URL' })
const Settings = z.strictObject({
  url: HttpUrl,
  webhdfs: HttpUrl,
  ca: z.string().optional(),
  user: z.string().default('submarine'),
  principal: z
    .string()
    .regex(/^\w[\w./-]*@[\w.-]+$/, 'expected NAME@REALM')
    .optional(),
  service_principal: z.string().optional(),
  service_keytab: z.string().optional(),
  queue: z.string().optional(),
  default_image: z.string().optional(),
  allow_no_isolation: z.enum(['true', 'false']).optional(),
})
export type Settings = z.output<typeof Settings>

/** Returns an error after which the call is not repeated. */
export const permanent = (text: string) => Object.assign(new Error(text), { permanent: true })

export function parseSettings({ settings, credentials }: Connection): Settings {
  const { data, error } = Settings.safeParse(settings)
  if (error) {
    const issues = error.issues.map(({ path, message }) => [...path.map(String), message].join(': '))
    throw permanent(`Invalid YARN settings: ${issues.join('; ')}.`)
  }
  if (!data.principal !== !credentials['keytab'])
    throw permanent('Kerberos needs both --principal and --keytab.')
  if (data.principal && !(data.service_principal && data.service_keytab))
    throw permanent(
      "With Kerberos, YARN's application master needs an identity. Add --set service_principal=USER/_HOST@REALM --set service_keytab=file:///PATH.",
    )
  return data
}
