import { z } from 'zod'
import type { Message } from '../../contract/messages/catalog.ts'
import { isStorePath } from '../../contract/cluster/store-path.ts'
import { Name } from '../../contract/grammar/text.ts'

/** `user@host` or `user@host:port`, which identifies a host in the list. */
const target = z.string().min(1).max(300)
const secret = z.string().max(1000)
const checkId = z.string().max(40)
/** A message of contract/messages/hosts.ts, which the page renders in its language. */
const text = z.custom<Message>()

/** The result of a host check. It matches `Check` in onboarding/. */
export const HostCheck = z.strictObject({
  id: checkId,
  title: z.string(),
  state: z.enum(['ok', 'warn', 'failed', 'unknown']),
  what: text,
  why: text.nullable(),
  command: z.string().nullable(),
  fixable: z.boolean(),
  storeDir: z.string().optional(),
})
export type HostCheck = z.infer<typeof HostCheck>

/** Input that the user must provide before the connection can continue. */
export const HostQuestion = z.strictObject({
  kind: z.enum(['host_key', 'login', 'passphrase', 'sudo']),
  message: text,
  /** With `host_key`: as `ssh-keygen -l` prints it. */
  fingerprint: z.string().nullable(),
})
export type HostQuestion = z.infer<typeof HostQuestion>

export const HostFailure = z.strictObject({
  code: z.string(),
  message: text,
  hint: text,
  command: z.string().nullable(),
})
export type HostFailure = z.infer<typeof HostFailure>

export const HostStep = z.strictObject({
  id: z.string(),
  state: z.enum(['running', 'done', 'failed']),
  detail: text.nullable(),
})
export type HostStep = z.infer<typeof HostStep>

export const JoinedCluster = z.strictObject({ id: z.string(), name: z.string() })

/** A host that is being added to a cluster. */
export const HostView = z.strictObject({
  target,
  /**
   * `waiting`: queued until the first host has created the cluster. `stopped`: failed, and can be retried. `cleaning`: the
   * agent is being uninstalled.
   */
  phase: z.enum([
    'connecting',
    'asking',
    'checking',
    'ready',
    'waiting',
    'installing',
    'done',
    'stopped',
    'cleaning',
  ]),
  /** The cluster that the host joins or has created, even if another one is selected now. Null until then. */
  cluster: JoinedCluster.nullable(),
  /** Whether the host joins as a node that only votes. */
  tieBreaker: z.boolean().optional(),
  /** The store directory that the user chose instead of the proposed one. */
  storeDir: z.string().optional(),
  question: HostQuestion.nullable(),
  failure: HostFailure.nullable(),
  checks: z.array(HostCheck),
  /** The IDs of failed checks that the user chose to ignore. */
  ignored: z.array(checkId),
  /** The IDs of checks that are being fixed or repeated. */
  busy: z.array(checkId),
  steps: z.array(HostStep),
  /** Bytes of the agent that were sent. */
  sent: z.strictObject({ done: z.number(), total: z.number() }).nullable(),
  /** The last lines that commands on the host wrote. */
  lines: z.array(z.string()),
  /** The node name, once the host has joined. */
  node: z.string().nullable(),
})
export type HostView = z.infer<typeof HostView>

export const HostsView = z.strictObject({
  /** Increases with each change. `hosts.watch` returns once it differs from `after`. */
  revision: z.number(),
  /** Whether the hosts create a cluster or join the selected one. */
  mode: z.enum(['create', 'join']),
  hosts: z.array(HostView),
  /** The host that creates the cluster. Once it has a `cluster`, it may hold the only copy of its data. */
  founder: target.nullable(),
  /** The newly created cluster, until the user finishes the wizard. */
  created: z.strictObject({ name: z.string(), passwordSaved: z.boolean() }).nullable(),
})
export type HostsView = z.infer<typeof HostsView>

const nothing = z.strictObject({})
const one = z.strictObject({ target })
const oneCheck = z.strictObject({ target, check: checkId })

/** The channels for adding hosts. The work runs in the main process, and continues if the page is closed. */
export const hostChannels = {
  'hosts.watch': { in: z.strictObject({ after: z.number() }), out: HostsView },
  'hosts.begin': { in: z.strictObject({ mode: z.enum(['create', 'join']) }), out: nothing },
  'hosts.add': {
    in: z.strictObject({
      targets: z.array(target).min(1).max(50),
      /** Path of a private key; without it the SSH agent and the usual files are tried. */
      identity: z.string().max(1000).optional(),
      password: secret.optional(),
      tieBreaker: z.boolean().optional(),
      storeDir: z.string().max(1000).refine(isStorePath).optional(),
    }),
    out: nothing,
  },
  'hosts.answer': {
    in: z.strictObject({
      target,
      /** The fingerprint that was confirmed. */
      hostKey: z.string().max(100).optional(),
      password: secret.optional(),
      passphrase: secret.optional(),
      sudoPassword: secret.optional(),
    }),
    out: nothing,
  },
  /** Reconnects and repeats all checks. */
  'hosts.retry': { in: one, out: nothing },
  'hosts.check': { in: oneCheck, out: nothing },
  'hosts.repair': { in: oneCheck, out: nothing },
  /** Sets whether a failed check is ignored. */
  'hosts.ignore': { in: z.strictObject({ target, check: checkId, ignored: z.boolean() }), out: nothing },
  /** Uninstalls the agent with its settings and data, then removes the host from the list or checks it again. */
  'hosts.clean': { in: z.strictObject({ target, remove: z.boolean() }), out: nothing },
  'hosts.remove': { in: one, out: nothing },
  /** Installs on every ready host. If there is no cluster yet, the first host creates it. */
  'hosts.install': {
    in: z.strictObject({ clusterName: Name.optional() }),
    out: nothing,
  },
  /** Returns the first admin's password, until the user confirms having saved it. */
  'hosts.password': { in: nothing, out: z.strictObject({ user: z.string(), password: z.string() }) },
  'hosts.passwordSaved': { in: nothing, out: nothing },
  'hosts.finish': { in: nothing, out: nothing },
} as const
