/** An admin's operations on a node. */
export type NodeCommand =
  | { type: 'node.cordon'; node: string; reason: string }
  /** Cordons and drains a node. With `power_off`, the node also gives up its vote and leadership. */
  | {
      type: 'node.drain'
      node: string
      reason: string
      deadline: string
      grace_seconds: number | null
      power_off: boolean
    }
  /** Drains a node until it reports a new boot ID. */
  | {
      type: 'node.reboot_notice'
      node: string
      reason: string
      deadline: string
      grace_seconds: number | null
    }
  | { type: 'node.uncordon'; node: string }
  /** A value of null removes the label. */
  | { type: 'node.label'; node: string; labels: Readonly<Record<string, string | null>> }
  | { type: 'node.rename'; node: string; name: string }
  /** Marks an unreachable node as down and releases its tasks. */
  | { type: 'node.confirm_down'; node: string }
