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

const known = (said: string, names: typeof browsers | typeof systems): string | undefined =>
  names.find(([sign]) => sign.test(said))?.[1]

/** Returns a short name such as `Firefox on Linux` for a User-Agent header, which is untrusted input. */
export function programName(header: string): string {
  const said = header.replaceAll(/[^\x20-\x7e]/g, '').slice(0, 400)
  const browser = said.startsWith('Mozilla/') ? known(said, browsers) : undefined
  if (!browser) return said.slice(0, 100)
  const system = known(said, systems)
  return system ? `${browser} on ${system}` : browser
}
