import { z } from 'zod'
import type { Message } from '../../contract/messages/catalog.ts'
import { Name } from '../../contract/grammar/text.ts'

/** `user@host` or `user@host:port`, by which a host is known here. */
const target = z.string().min(1).max(300)
const secret = z.string().max(1000)
const checkId = z.string().max(40)
/** A message of contract/messages/hosts.ts, which the page renders in its language. */
const text = z.custom<Message>()

/** What was looked at on a host; the same as `Check` of onboarding/. */
export const HostCheck = z.strictObject({
  id: checkId,
  title: z.string(),
  state: z.enum(['ok', 'warn', 'failed', 'unknown']),
  what: text,
  why: text.nullable(),
  command: z.string().nullable(),
  fixable: z.boolean(),
})
export type HostCheck = z.infer<typeof HostCheck>

/** What a person has to say before it goes on. */
export const HostQuestion = z.strictObject({
  kind: z.enum(['host_key', 'login', 'passphrase', 'sudo']),
  message: text,
  /** With `host_key`: as `ssh-keygen -l` prints it. */
  fingerprint: z.string().nullable(),
})
export type HostQuestion = z.infer<typeof HostQuestion>

export const HostTrouble = z.strictObject({
  code: z.string(),
  message: text,
  hint: text,
  command: z.string().nullable(),
})
export type HostTrouble = z.infer<typeof HostTrouble>

export const HostStep = z.strictObject({
  id: z.string(),
  state: z.enum(['running', 'done', 'failed']),
  detail: text.nullable(),
})
export type HostStep = z.infer<typeof HostStep>

export const JoinedCluster = z.strictObject({ id: z.string(), name: z.string() })

/** A host on its way into a cluster. */
export const HostView = z.strictObject({
  target,
  /**
   * `waiting`: for the first host, which makes the cluster. `stopped`: by a trouble; it can go on from there. `cleaning`: what
   * there is of an agent is taken off it.
   */
  phase: z.enum([
    'connecting',
    'asking',
    'looking',
    'ready',
    'waiting',
    'installing',
    'done',
    'stopped',
    'cleaning',
  ]),
  /** That it was told to join, whichever is shown by now, or that it made; null until then. */
  cluster: JoinedCluster.nullable(),
  question: HostQuestion.nullable(),
  trouble: HostTrouble.nullable(),
  checks: z.array(HostCheck),
  /** Ids of checks that may fail: somebody said to go on all the same. */
  ignored: z.array(checkId),
  /** Ids of checks that are repaired or looked at anew. */
  busy: z.array(checkId),
  steps: z.array(HostStep),
  /** Bytes of the agent that were sent. */
  sent: z.strictObject({ done: z.number(), total: z.number() }).nullable(),
  /** The last lines that commands on the host wrote. */
  lines: z.array(z.string()),
  /** Its name in the cluster, at the end. */
  node: z.string().nullable(),
})
export type HostView = z.infer<typeof HostView>

export const HostsView = z.strictObject({
  /** Goes up with each change; `hosts.watch` answers once it is another than `after`. */
  revision: z.number(),
  /** Whether they make a new cluster or join the one that is shown. */
  aim: z.enum(['create', 'join']),
  hosts: z.array(HostView),
  /** The host that makes the cluster; it has done so once it has a `cluster`, of which it may hold the only copy. */
  founder: target.nullable(),
  /** The cluster that was made, until the person is done with it. */
  founded: z.strictObject({ name: z.string(), passwordKept: z.boolean() }).nullable(),
})
export type HostsView = z.infer<typeof HostsView>

const nothing = z.strictObject({})
const one = z.strictObject({ target })
const oneCheck = z.strictObject({ target, check: checkId })

/** From bare hosts to a cluster. Work goes on in the main process, whatever becomes of the page. */
export const hostChannels = {
  'hosts.watch': { in: z.strictObject({ after: z.number() }), out: HostsView },
  'hosts.begin': { in: z.strictObject({ aim: z.enum(['create', 'join']) }), out: nothing },
  'hosts.add': {
    in: z.strictObject({
      targets: z.array(target).min(1).max(50),
      /** Path of a private key; without it the SSH agent and the usual files are tried. */
      identity: z.string().max(1000).optional(),
      password: secret.optional(),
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
  /** Connects again and looks at everything. */
  'hosts.retry': { in: one, out: nothing },
  'hosts.check': { in: oneCheck, out: nothing },
  'hosts.repair': { in: oneCheck, out: nothing },
  /** Goes on although this check fails, or not after all. */
  'hosts.ignore': { in: z.strictObject({ target, check: checkId, ignored: z.boolean() }), out: nothing },
  /** Takes the agent off the host, with its settings and data; then takes the host off the list, or looks at it anew. */
  'hosts.clean': { in: z.strictObject({ target, remove: z.boolean() }), out: nothing },
  'hosts.remove': { in: one, out: nothing },
  /** Installs on every host that is ready, or stopped on its way; the first one makes the cluster where there is none. */
  'hosts.install': {
    in: z.strictObject({ clusterName: Name.optional() }),
    out: nothing,
  },
  /** The first admin's password, until `hosts.kept` says that somebody has it. */
  'hosts.password': { in: nothing, out: z.strictObject({ user: z.string(), password: z.string() }) },
  'hosts.kept': { in: nothing, out: nothing },
  'hosts.finish': { in: nothing, out: nothing },
} as const
