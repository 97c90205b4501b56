import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'

const licenceFile = /^(licen[cs]e|copying|notice)/i

/** The licences of packages whose code is shipped, one after the other. */
export async function licencesOf(modules: string, names: Iterable<string>): Promise<string> {
  const sections: string[] = []
  for (const name of [...names].sort()) sections.push(await licenceOf(path.join(modules, name)))
  return sections.join('\n')
}

async function licenceOf(directory: string): Promise<string> {
  const { name, version, license } = JSON.parse(
    await readFile(path.join(directory, 'package.json'), 'utf8'),
  ) as {
    name: string
    version: string
    license?: string
  }
  const files = (await readdir(directory)).filter((file) => licenceFile.test(file)).sort()
  const texts = await Promise.all(files.map((file) => readFile(path.join(directory, file), 'utf8')))
  if (!license && !texts.length) throw new Error(`${name} ${version} is bundled but declares no licence.`)
  // Section 3.2 of the MPL requires this notice.
  if (license === 'MPL-2.0')
    texts.unshift(`The unmodified source code is in the npm package ${name}@${version}.`)
  const head = `${name} ${version}${license ? ` (${license})` : ''}`
  return `${head}\n${'='.repeat(head.length)}\n\n${texts.map((text) => `${text.trim()}\n`).join('\n')}`
}
