/** The metadata services outside the link-local ranges: AWS, Google Cloud, Alibaba Cloud and Azure's WireServer. */
const metadataAddresses = ['fd00:ec2::254', 'fd20:ce::254', '100.100.100.200', '168.63.129.16']

/** The ranges whose services trust a request because it comes from the host. */
export const hostOnlyRanges = ['169.254.0.0/16', 'fe80::/10', ...metadataAddresses]

/** Hosts of cloud metadata services, besides the link-local addresses. */
const metadata = new Set([
  'metadata.google.internal',
  'metadata.goog',
  ...metadataAddresses.flatMap((one) =>
    one.includes(':') ? `[${one}]` : [one, new URL(`http://[::ffff:${one}]`).hostname],
  ),
])

/**
 * Whether HOST or HOST:PORT is link-local, where cloud metadata services expose credentials. Private networks are
 * allowed.
 */
export function isOfHost(host: string): boolean {
  // The URL parser normalizes alternative notations of an IP address.
  const name = URL.parse(`http://${host}`)?.hostname.replace(/\.$/, '') ?? host
  return metadata.has(name) || isLinkLocal(name)
}

export function isLinkLocal(address: string): boolean {
  const plain = address.toLowerCase().replace(/^\[|\]$/g, '')
  if (/^(?:::ffff:)?169\.254\./.test(plain)) return true
  return /^(?:fe[89ab][0-9a-f]:|::ffff:a9fe:)/.test(plain)
}

export const ofHost =
  'link-local addresses (169.254.…, fe80:…) are not allowed, because they can expose the host’s credentials'
