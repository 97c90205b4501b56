import { z } from 'zod'
import { DoctorCheck, DoctorPort } from '../../contract/cluster/doctor.ts'
import { GitRules } from '../../contract/workload/code-filter.ts'
import { downloadChannels } from './downloads.ts'
import { hostChannels } from './hosts.ts'
import type { ChannelName } from './names.ts'

interface Channel {
  readonly in: z.ZodType
  readonly out: z.ZodType
}

const address = z.string().min(1).max(300)
const fingerprint = z.string().regex(/^[0-9a-f]{64}$/)
const id = z.string().min(1).max(100)
/** Whether the system's CAs verify the server. The fingerprint then proves nothing. */
const isPublic = z.boolean().optional()
const nothing = z.strictObject({})

/** A saved cluster as the page sees it, without its token or certificate. */
export const Connection = z.strictObject({
  id,
  name: z.string(),
  addresses: z.array(z.string()),
  fingerprint: fingerprint.optional(),
  current: z.boolean(),
})
export type Connection = z.infer<typeof Connection>

/**
 * How login tokens are protected: by the system keyring, by a passphrase, by a passphrase not entered yet (`locked`), or
 * `none`, in which case they are not saved.
 */
const Protection = z.enum(['keyring', 'passphrase', 'locked', 'none'])
export type Protection = z.infer<typeof Protection>
const vault = z.strictObject({ protection: Protection })
const passphrase = z.string().min(8, 'expected at least 8 characters').max(1000)

/** The state of the local cluster. `impossible` means that the app was shipped without an agent. */
const LocalState = z.strictObject({
  state: z.enum(['impossible', 'off', 'starting', 'running', 'failed']),
  step: z.string(),
})
export type LocalState = z.infer<typeof LocalState>

const connections = z.strictObject({ connections: z.array(Connection) })

/** The argument and result of each channel. Arguments are validated at run time. */
export const channels = {
  'connections.list': { in: nothing, out: connections },
  'connections.inspect': {
    /** Also the URL of any console page. */
    in: z.strictObject({ address: z.string().min(1).max(8000) }),
    out: z.strictObject({ address, cluster: z.string(), version: z.string(), fingerprint, isPublic }),
  },
  'connections.add': { in: z.strictObject({ address, fingerprint, isPublic }), out: connections },
  /** `starts` is true if it is the local cluster and is still starting. */
  'connections.use': { in: z.strictObject({ id }), out: z.strictObject({ starts: z.boolean() }) },
  'connections.remove': { in: z.strictObject({ id }), out: connections },
  'links.open': {
    in: z.strictObject({ url: z.string().max(2000) }),
    out: z.strictObject({ opened: z.boolean() }),
  },
  'sessions.open': {
    in: z.strictObject({ session: id, notebook: id.optional(), port: z.int().optional() }),
    out: nothing,
  },
  'gateway.listen': { in: nothing, out: z.strictObject({ url: z.string() }) },
  /** Tests this computer's clock and connections. The argument is the content of the doctor's `ports` event. */
  'doctor.check': {
    in: z.object({
      now: z.string().max(40),
      nodes: z.array(z.object({ node: id, host: address, ports: z.array(DoctorPort).max(10) })).max(1000),
    }),
    out: z.strictObject({ results: z.array(DoctorCheck) }),
  },
  'menu.language': { in: z.strictObject({ language: z.enum(['en', 'zh']) }), out: nothing },
  /**
   * Returns git's rules for the directory `up` levels above a file that the user has chosen. The page passes a File, which
   * the preload script replaces with its path, or with "" if it has none. The result then has only the global rules.
   */
  'uploads.gitRules': {
    in: z.strictObject({ file: z.unknown(), up: z.int().min(1).max(1000) }),
    out: GitRules.extend({ isComplete: z.boolean() }),
  },
  'uploads.progress': { in: z.strictObject({ id }), out: z.strictObject({ sent: z.number() }) },
  'uploads.cancel': { in: z.strictObject({ id }), out: nothing },
  ...downloadChannels,
  ...hostChannels,
  'vault.state': { in: nothing, out: vault },
  'vault.protect': { in: z.strictObject({ passphrase }), out: vault },
  'vault.unlock': { in: z.strictObject({ passphrase }), out: vault },
  'vault.forget': { in: nothing, out: vault },
  'local.state': { in: nothing, out: LocalState },
  'local.start': { in: nothing, out: LocalState },
  'local.stop': { in: nothing, out: LocalState },
} as const satisfies Record<ChannelName, Channel>

export type In<K extends ChannelName> = z.output<(typeof channels)[K]['in']>
export type Out<K extends ChannelName> = z.input<(typeof channels)[K]['out']>

export interface BridgeError {
  readonly code: string
  readonly message: string
  readonly hint: string
}
/** Errors are values, because Electron passes on only the message of a thrown error. */
export type Answer<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: BridgeError }

/** `window.desktop` in the page. */
export type DesktopApi = { readonly [K in ChannelName]: (argument: In<K>) => Promise<Answer<Out<K>>> }
