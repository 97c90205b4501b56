import { z } from 'zod'
import { limits } from '../api/limits.ts'
import { line } from '../grammar/text.ts'

const expected = 'expected a URL without a path, such as https://ml.example.org'
const PublicUrl = line(270)
  .regex(/^https:\/\/[A-Za-z0-9.-]+(:\d+)?\/?$/, { error: expected, abort: true })
  .refine((url) => URL.canParse(url), expected)
const Pem = z.string().max(limits.pemBytes)

export const PublicAccessChange = z
  .strictObject({
    urls: z.array(PublicUrl).max(limits.publicUrls).describe('The URLs of DNS aliases and reverse proxies.'),
    tls: z
      .strictObject({ certificate: Pem, key: Pem })
      .nullable()
      .describe('A certificate chain and its private key, in PEM format. Null removes them.'),
  })
  .partial()
  .meta({ id: 'PublicAccessChange' })
export type PublicAccessChange = z.output<typeof PublicAccessChange>

export const PublicAccess = z
  .object({
    urls: z.array(z.string()),
    certificate: z.object({ names: z.array(z.string()), expires_at: z.string() }).nullable(),
  })
  .meta({ id: 'PublicAccess' })
export type PublicAccess = z.output<typeof PublicAccess>
