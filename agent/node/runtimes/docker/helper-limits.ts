import type { HostConfig } from 'dockerode'

/** Limits for the agent's own helper containers, which do no work. */
export const helperLimits: HostConfig = {
  Memory: 32 * 1024 ** 2,
  MemorySwap: 32 * 1024 ** 2,
  // Half a core. Unlike NanoCpus, a quota is ignored by an engine that cannot enforce it.
  CpuQuota: 50_000,
  PidsLimit: 32,
  IpcMode: 'none',
  ReadonlyRootfs: true,
  CapDrop: ['ALL'],
  SecurityOpt: ['no-new-privileges'],
  RestartPolicy: { Name: 'no' },
  LogConfig: { Type: 'none', Config: {} },
}
