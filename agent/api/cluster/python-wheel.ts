// Builds the SDK's wheel without Python: https://packaging.python.org/en/latest/specifications/binary-distribution-format/
import { hash } from 'node:crypto'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import { agentVersion } from '../../daemon/version.ts'

/** PEP 440 allows free text only after a plus sign, so 1.0.0-dev-2 becomes 1.0.0+dev.2. */
const version = agentVersion.replace(/[-+](.*)/, (_, rest: string) => `+${rest.replaceAll(/\W+/g, '.')}`)
const info = `submarine_sdk-${version}.dist-info`
const metadata = {
  METADATA: `Metadata-Version: 2.1
Name: submarine-sdk
Version: ${version}
Summary: Experiment tracking and job submission for a Submarine cluster
License: Apache-2.0
Requires-Python: >=3.8
`,
  WHEEL: 'Wheel-Version: 1.0\nGenerator: submarine\nRoot-Is-Purelib: true\nTag: py3-none-any\n',
}

export const wheelName = `submarine_sdk-${version}-py3-none-any.whl`
/** A page for `pip install --find-links`, so that the command does not depend on the version. */
export const wheelIndex = `<!DOCTYPE html>\n<a href="${wheelName}">${wheelName}</a>\n`

/** Returns the wheel. All agents of one version return the same bytes. */
export async function buildWheel(): Promise<Buffer> {
  const source = join(shippedFiles.pythonSdk, 'submarine')
  const files = new Map<string, Buffer>()
  for (const name of (await readdir(source)).filter((one) => /\.(py|typed)$/.test(one)).toSorted())
    files.set(`submarine/${name}`, await readFile(join(source, name)))
  for (const [name, text] of Object.entries(metadata)) files.set(`${info}/${name}`, Buffer.from(text))
  const record = [...files].map(
    ([name, data]) => `${name},sha256=${hash('sha256', data, 'base64url')},${data.length}\n`,
  )
  return zip(files.set(`${info}/RECORD`, Buffer.from(`${record.join('')}${info}/RECORD,,\n`)))
}

const u16 = (...values: number[]) => Buffer.from(values.flatMap((value) => [value & 0xff, value >>> 8]))
const u32 = (...values: number[]) => u16(...values.flatMap((value) => [value & 0xffff, value >>> 16]))

/** Writes an uncompressed ZIP file (PKWARE's APPNOTE.TXT, section 4.3). Names must be ASCII. */
function zip(files: ReadonlyMap<string, Buffer>): Buffer {
  const zipVersion = 20
  const january1980 = 0x21
  let entries = Buffer.alloc(0)
  let directory = Buffer.alloc(0)
  for (const [path, data] of files) {
    const name = Buffer.from(path)
    const header = [
      u16(zipVersion, 0, 0, 0, january1980),
      u32(crc32(data), data.length, data.length),
      u16(name.length, 0),
    ]
    const location = [u16(0, 0, 0), u32(0, entries.length)]
    directory = Buffer.concat([directory, u32(0x02014b50), u16(zipVersion), ...header, ...location, name])
    entries = Buffer.concat([entries, u32(0x04034b50), ...header, name, data])
  }
  const end = [
    u32(0x06054b50),
    u16(0, 0, files.size, files.size),
    u32(directory.length, entries.length),
    u16(0),
  ]
  return Buffer.concat([entries, directory, ...end])
}
