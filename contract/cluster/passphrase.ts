/** What argon2id costs for the key of a backup: it may lie on a shelf for years, and is opened seldom. KiB, passes. */
export const passphraseCost = { memory: 65_536, passes: 3, parallelism: 1 } as const
export const shortestPassphrase = 8
