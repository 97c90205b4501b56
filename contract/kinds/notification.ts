import { z } from 'zod'
import { line, Time } from '../grammar/text.ts'
import { defineKind } from './define.ts'

export const notificationLimits = { perUser: 10, pending: 100, attempts: 5, timeoutMs: 10_000 }
export const notificationEvents = ['end', 'failure', 'preemption', 'idle', 'cluster'] as const
export type NotificationEvent = (typeof notificationEvents)[number]
export const smtpSecurities = ['starttls', 'tls', 'none'] as const

/** Returns a random key in the format of Standard Webhooks (https://www.standardwebhooks.com). */
export const newSigningKey = (): string =>
  `whsec_${btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(24))))}`

export const Delivery = z.object({
  at: Time,
  error: z.string().nullable().describe('null if the receiver accepted the message.'),
})
export type Delivery = z.output<typeof Delivery>

const common = {
  type: z.enum(['webhook', 'email']).describe("Email goes to the address of the owner's account."),
  events: z
    .array(z.enum(notificationEvents))
    .min(1, 'expected at least one event')
    .max(notificationEvents.length)
    .default(['end'])
    .describe(
      'When to notify. `end` includes failures. Both also warn before a time limit. `idle` means idle GPUs. All three warn of a stalled job. `cluster` means the warnings about the cluster, for admins only.',
    ),
}

/** Reports events of its owner's experiments, and the cluster's warnings to an admin. */
export const notificationKind = defineKind({
  kind: 'notification',
  plural: 'notifications',
  spec: { ...common, host: z.string().optional().describe("The host of a webhook's URL.") },
  input: {
    ...common,
    url: z
      .url({ protocol: /^https?$/, error: 'expected an HTTP or HTTPS URL' })
      .max(2000)
      .optional()
      .describe('The URL to post to. Required for a new webhook. Never returned.'),
    signing_key: z
      .string()
      .regex(/^whsec_[A-Za-z0-9+/]{32,86}={0,2}$/, 'expected whsec_ and 24 to 64 bytes in base64')
      .optional()
      .describe('Signs the requests. Required for a new webhook. Never returned.'),
  },
  status: {
    pending: z.int().describe('Messages that have not been delivered yet.'),
    dropped: z.int().describe('Messages that failed too often, or did not fit in the queue.'),
    last_delivery: Delivery.nullable(),
  },
  versioned: false,
  shareLevels: ['read', 'write', 'admin'],
  examples: [{ type: 'email' }, { type: 'email', events: ['failure', 'idle'] }],
})
export type Notification = z.output<typeof notificationKind.resource>

export const NotificationSettings = z.strictObject({
  webhook_hosts: z
    .array(
      line(260).regex(
        /^((\*\.)?[a-z0-9][a-z0-9.-]*|\[[0-9a-f:]+\])(:\d{1,5})?$/,
        'expected HOST, HOST:PORT or *.DOMAIN, in lower case',
      ),
    )
    .max(100)
    .describe('The hosts that webhooks may reach. An entry without a port allows only HTTPS on port 443.'),
  smtp: z
    .strictObject({
      host: line(253).regex(/^[\w.:-]+$/, 'expected a host name or an IP address'),
      port: z.int().min(1).max(65535).default(587),
      security: z.enum(smtpSecurities).default('starttls'),
      from: z.email('expected an email address').max(254),
      user: line(254).optional(),
    })
    .nullable(),
})
export type NotificationSettings = z.output<typeof NotificationSettings>

export const NotificationSettingsInput = NotificationSettings.extend({
  smtp_password: line(1000)
    .optional()
    .describe('Never returned. Can be omitted while the server and the user stay the same.'),
})
export type NotificationSettingsInput = z.output<typeof NotificationSettingsInput>
