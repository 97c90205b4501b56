import type { Message } from '../../contract/messages/catalog.ts'

/** The titles of the installation steps, in order. Each step detects whether it has already been done. */
export const stepTitles = {
  upload: 'Upload agent',
  verify: 'Verify upload',
  install: 'Install agent',
  settings: 'Write configuration',
  start: 'Start agent',
  member: 'Join cluster',
  finish: 'Clean up',
} as const
export type StepId = keyof typeof stepTitles

/** A progress event. It is plain data, so it can be sent to another process. */
export type Progress =
  | {
      readonly type: 'step'
      readonly step: StepId
      readonly state: 'running' | 'done' | 'failed'
      readonly detail: Message | null
    }
  | { readonly type: 'bytes'; readonly step: StepId; readonly done: number; readonly total: number }
  | { readonly type: 'line'; readonly step: StepId; readonly text: string }

/** A newly created cluster whose first agent responds. */
export interface CreatedCluster {
  readonly cluster: { readonly id: string; readonly name: string }
  /** The agent's URL, such as `https://10.0.0.5:7460`. */
  readonly origin: string
  /** The cluster's CA certificate (PEM). It was read over SSH, so it needs no confirmation. */
  readonly ca: string
  /** The SSH route to the agents, written like ProxyJump. Absent if they are reached directly. */
  readonly ssh?: string
  readonly user: 'admin'
  /** The admin's initial password. The host stores it only until the first login has finished. */
  readonly password: string
}

/** Whether the host creates a cluster or joins one. */
export type InstallMode =
  | {
      readonly kind: 'create'
      readonly clusterName: string
      /** Logs in and saves the login. Afterwards the password is deleted from the host. May be called again after a failure. */
      readonly logIn: (created: CreatedCluster) => Promise<void>
    }
  | {
      readonly kind: 'join'
      /** Id of the cluster. */
      readonly cluster: string
      /** Returns a new single-use join token. Called only if the host has not joined yet. */
      readonly token: () => Promise<string>
      /** Returns the name for the node at a `host:port`: `wanted`, or `wanted-2` and so on if another host has that name. */
      readonly freeName: (wanted: string, address: string) => Promise<string>
      /** Returns whether the node with this name is ready. Polled until it is. */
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
