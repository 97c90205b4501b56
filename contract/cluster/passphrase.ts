/**
 * The Argon2id cost for backup keys (memory in KiB). It is high, because backups are stored for years and rarely
 * opened.
 */
export const passphraseCost = { memory: 65_536, passes: 3, parallelism: 1 } as const
export const shortestPassphrase = 8
