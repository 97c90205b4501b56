import { getCACertificates } from 'node:tls'

/** Returns the CAs to trust: the provider's own if set, or else those of the system and of Node. */
export const trusted = (ca: string | undefined): string[] =>
  ca === undefined ? [...new Set([...getCACertificates('default'), ...getCACertificates('system')])] : [ca]
