/** The first match wins, because User-Agent headers also name other browsers. */
const browsers = [
  [/\bEdg(?:A|iOS)?\//, 'Edge'],
  [/\bOPR\//, 'Opera'],
  [/\bElectron\//, 'Desktop app'],
  [/\b(?:Firefox|FxiOS)\//, 'Firefox'],
  [/Chrom(?:e|ium)\/|\bCriOS\//, 'Chrome'],
  [/\bSafari\//, 'Safari'],
] as const
const systems = [
  [/\bAndroid\b/, 'Android'],
  [/\b(?:iPhone|iPad)\b/, 'iOS'],
  [/\bWindows\b/, 'Windows'],
  [/\bMac OS X\b/, 'macOS'],
  [/\bCrOS\b/, 'ChromeOS'],
  [/\bLinux\b/, 'Linux'],
] as const

const known = (userAgent: string, names: typeof browsers | typeof systems): string | undefined =>
  names.find(([sign]) => sign.test(userAgent))?.[1]

/** Returns a short name such as `Firefox on Linux` for a User-Agent header, which is untrusted input. */
export function programName(header: string): string {
  const userAgent = header.replaceAll(/[^\x20-\x7e]/g, '').slice(0, 400)
  const browser = userAgent.startsWith('Mozilla/') ? known(userAgent, browsers) : undefined
  if (!browser) return userAgent.slice(0, 100)
  const system = known(userAgent, systems)
  return system ? `${browser} on ${system}` : browser
}
