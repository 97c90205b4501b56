/** The way from a bare host to a node, in order. Each step finds out by itself whether it is done already. */
export const stepTitles = {
  upload: 'Send the agent',
  verify: 'Check what arrived',
  install: 'Install it',
  settings: 'Write its settings',
  start: 'Start it',
  member: 'Wait until it takes part',
  finish: 'Tidy up',
} as const
export type StepId = keyof typeof stepTitles

/** What happens, as plain data that may cross any border. */
export type Progress =
  | {
      readonly type: 'step'
      readonly step: StepId
      readonly state: 'running' | 'done' | 'failed'
      readonly detail: string | null
    }
  | { readonly type: 'bytes'; readonly step: StepId; readonly done: number; readonly total: number }
  | { readonly type: 'line'; readonly step: StepId; readonly text: string }

/** A new cluster, as soon as its first agent answers. */
export interface Founded {
  readonly cluster: { readonly id: string; readonly name: string }
  /** Where the agent answers: `https://10.0.0.5:7460`. */
  readonly origin: string
  /** The cluster's CA certificate (PEM), had over SSH: to be trusted without asking anybody. */
  readonly ca: string
  readonly user: 'admin'
  /** Opens the cluster until another one is chosen. Kept on the host only until `signIn` is done. */
  readonly password: string
}

/** How the host becomes a node. */
export type Role =
  | {
      readonly kind: 'create'
      readonly clusterName: string
      /** Signs in and keeps what it needs; when it is done, the password is nowhere but there. May be called again after a failure. */
      readonly signIn: (founded: Founded) => Promise<void>
    }
  | {
      readonly kind: 'join'
      /** Id of the cluster. */
      readonly cluster: string
      /** A fresh one-use token; asked for only where the host has not joined yet. */
      readonly token: () => Promise<string>
      /** Whether the cluster sees this node of that name as ready; asked until it does. */
      readonly ready: (node: string) => Promise<boolean>
    }

export interface Installed {
  /** Id in the cluster, such as `node-2`. */
  readonly node: string
  readonly name: string
  readonly cluster: { readonly id: string; readonly name: string }
  /** `host:port` at which the other agents reach it. */
  readonly address: string
}
