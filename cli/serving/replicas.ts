import type { Endpoint } from '../../contract/kinds/endpoint.ts'

/** Whether a replica holds resources or waits for them. */
export const isActive = ({ state }: Endpoint['replicas'][number]): boolean =>
  state !== 'failed' && state !== 'stopped'
