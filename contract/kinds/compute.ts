import { z } from 'zod'
import { line, Name } from '../grammar/text.ts'
import { defineKind } from './define.ts'

export const computeLimits = { settings: 50, credentialBytes: 64 << 10, agentUrls: 20 }
/** The names of the cluster's own nodes as a compute cluster. */
export const localClusterNames: readonly string[] = ['local', 'docker']

const values = (value: z.ZodType<string, string>) =>
  z
    .record(z.string().regex(/^[a-z][a-z0-9_.-]{0,62}$/, 'expected a lower-case key'), value)
    .refine(
      (all) => Object.keys(all).length <= computeLimits.settings,
      `expected at most ${computeLimits.settings} keys`,
    )

const common = {
  submitter: z
    .string()
    .regex(/^[a-z][a-z0-9-]{0,62}$/, 'expected k8s, yarn or the name of a plug-in')
    .describe('`k8s`, `yarn` or the name of a plug-in.'),
  settings: values(line(2000)).default({}).describe('The submitter defines the keys. Users can read them.'),
  agent_urls: z
    .array(line(300).regex(/^https:\/\/([\w.-]+|\[[\da-f:]+\])(:\d{1,5})?$/, 'expected https://HOST:PORT'))
    .max(computeLimits.agentUrls)
    .default([])
    .describe("The URLs at which jobs reach the agents. If empty, jobs use the nodes' addresses."),
  start_deadline: z
    .int()
    .min(1)
    .max(7 * 86_400)
    .default(900)
    .describe('A job fails unless all of its tasks have started after this many seconds.'),
}

/** An external engine that runs workloads. Only admins manage it, and its name is unique in the cluster. */
export const computeKind = defineKind({
  kind: 'compute',
  plural: 'computes',
  spec: { ...common, credential_names: z.array(z.string()) },
  input: {
    ...common,
    credentials: values(z.string())
      .refine(
        (all) => new TextEncoder().encode(JSON.stringify(all)).length <= computeLimits.credentialBytes,
        `expected at most ${computeLimits.credentialBytes >> 10} KiB`,
      )
      .optional()
      .describe('Credentials for the cluster. Never returned. If omitted, they stay as they are.'),
  },
  versioned: false,
  shareLevels: ['read'],
  examples: [
    { submitter: 'yarn', settings: { url: 'http://rm:8088', webhdfs: 'http://nn:9870', user: 'ml' } },
    { submitter: 'yarn', settings: { url: 'http://rm:8088', webhdfs: 'http://nn:9870', user: 'lab' } },
  ],
})
export type Compute = z.output<typeof computeKind.resource>

export const ComputeFinding = z.object({
  name: z.string(),
  status: z.enum(['ok', 'warning', 'failed']),
  detail: z.string(),
})

export const ComputeCheck = z.object({
  step: z.string().describe('What the check is doing.'),
  findings: z.array(ComputeFinding).nullable().describe('null until the check has finished.'),
})
export type ComputeCheck = z.output<typeof ComputeCheck>

export const ComputeDefault = z.strictObject({
  cluster: Name.describe('The name of a compute cluster, or `local`.'),
})
export type ComputeDefault = z.output<typeof ComputeDefault>
