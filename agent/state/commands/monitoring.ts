/** Commands for tokens that can only read the agents' metrics. */
export type MonitoringCommand =
  | { type: 'monitorToken.create'; sha256: string; user: string; expires_at: string }
  /** Revokes all monitoring tokens. */
  | { type: 'monitorTokens.revoke' }
