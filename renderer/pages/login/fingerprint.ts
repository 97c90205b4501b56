/** Formats a hex digest as certificate viewers do: `AB:12:…`. */
export const fingerprint = (digest: string): string => digest.toUpperCase().match(/../g)?.join(':') ?? digest
