// The simple repository API for pip, uv and Poetry (PEP 503, 691 and 700), and a conda channel's repodata.json.
import { parseJson } from '../../../contract/grammar/json.ts'
import { parseDistribution } from '../../../contract/mirror/content.ts'
import type { MirrorMissInput } from '../../../contract/mirror/mirror.ts'
import type { PackageFile } from '../../kinds/mirror/catalog.ts'

export const simpleJson = 'application/vnd.pypi.simple.v1+json'

/** uv writes the part after `files` to locks as an address of PyPI, which redirects this form (https://docs.pypi.org/api/). */
function urlOf({ file }: PackageFile): string {
  const name = parseDistribution(file)?.name ?? ''
  const pythonTag = file.endsWith('.whl') ? file.split('-').at(-3) : 'source'
  return `../../files/${pythonTag}/${name[0]}/${name}/${encodeURIComponent(file)}`
}

const escaped = (text: string) => text.replace(/[&<>"']/g, (char) => `&#${char.charCodeAt(0)};`)

export function projectJson(name: string, files: readonly PackageFile[]): object {
  return {
    meta: { 'api-version': '1.1' },
    name,
    versions: [...new Set(files.map(({ version }) => version))],
    files: files.map((one) => ({
      filename: one.file,
      url: urlOf(one),
      hashes: { sha256: one.entry.sha256 },
      'requires-python': one.requiresPython,
      size: one.entry.bytes,
      'upload-time': one.uploadedAt,
    })),
  }
}

export function projectHtml(files: readonly PackageFile[]): string {
  const links = files.map((one) => {
    const python = one.requiresPython ? ` data-requires-python="${escaped(one.requiresPython)}"` : ''
    return `<a href="${urlOf(one)}#sha256=${one.entry.sha256}"${python}>${escaped(one.file)}</a><br>\n`
  })
  return `<!DOCTYPE html>\n<html><body>\n${links.join('')}</body></html>\n`
}

export function repodata(subdir: string, files: readonly PackageFile[]): string {
  const records = (isConda: boolean) =>
    files
      .filter(({ file }) => file.startsWith(`${subdir}/`) && file.endsWith('.conda') === isConda)
      .map(({ file, record }) => `${JSON.stringify(file.slice(subdir.length + 1))}:${record}`)
      .join()
  return `{"info":${JSON.stringify({ subdir })},"packages":{${records(false)}},"packages.conda":{${records(true)}}}`
}

/** Reads the Python version and the architecture from the JSON that pip and uv append to their User-Agent. */
export function targetOf(userAgent = ''): Pick<MirrorMissInput, 'python' | 'arch'> {
  const { python, cpu } = (parseJson(/\{.*/.exec(userAgent)?.[0] ?? '') ?? {}) as Record<string, unknown>
  const version = typeof python === 'string' && /^3\.\d{1,2}\b/.exec(python)?.[0]
  const arch = cpu === 'aarch64' ? 'arm64' : cpu === 'x86_64' && 'x64'
  return { ...(version && { python: version }), ...(arch && { arch }) }
}
