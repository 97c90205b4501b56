/** Decodes a user's text file, without its byte order mark. It is UTF-8, or the UTF-16 that `>` writes in Windows PowerShell. */
export const decodeTextFile = (bytes: Uint8Array): string =>
  new TextDecoder(bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf-16le' : 'utf-8').decode(bytes)
