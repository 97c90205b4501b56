// Chooses the Python that a build would choose with internet access. The rule is that of
// container/builds/kernel_build/python_choice.py, which can run only in a build. Change both together.
import * as pep440 from '@renovatebot/pep440'
import { allowedMinors } from '../../contract/kernels/python-versions.ts'
import type { Target } from './distribution.ts'
import type { Locked, Requirements, Resolver } from './resolver.ts'

/** Packages that have wheels only for other candidates. Undefined means that the requirements have no solution. */
type Gaps = string[] | undefined

/** To read the metadata of their source archives, uv would compile NumPy. */
const slowSources = '--only-binary=numpy,scipy,pandas,scikit-learn'
/** Since 3.8, Python has a release each October (PEP 602). */
const releaseMonth = (minor: number) => ({ 6: '2016-12', 7: '2018-06' })[minor] ?? `${2011 + minor}-10`

/** Returns `newest` and the older versions that `range` allows, best first. `asOf` is an RFC 3339 time. */
export function pythonCandidates(newest: string, range: string, asOf: string | undefined): string[] {
  const first = Number(newest.slice(2))
  const minors = [first, ...allowedMinors(range, [...Array(first).keys()].slice(6).reverse())]
  if (!asOf) return minors.map((minor) => `3.${minor}`)
  // Packages and their users take about a year to adopt a version.
  const usual = minors.filter((minor) => releaseMonth(minor) < `${parseInt(asOf) - 1}${asOf.slice(4, 7)}`)
  const released = minors.filter((minor) => releaseMonth(minor) <= asOf).reverse()
  return [...new Set(released.length ? [...usual, ...released] : minors.slice(-1))].map(
    (minor) => `3.${minor}`,
  )
}

/** Returns the best candidate with the fewest gaps, or the first one if none has a solution. */
export async function choosePython(
  resolver: Resolver,
  wanted: Requirements,
  target: Omit<Target, 'python'>,
  candidates: readonly string[],
): Promise<string> {
  const resolve = (python: string, option: string, some = wanted) =>
    resolver.probe({ ...some, options: [...new Set(some.options).add(option)] }, { ...target, python })
  const indexes = wanted.lines.filter((line) => /^(-[if]|--(extra-)?index-url|--find-links)/.test(line))
  const lookUp = async (python: string, line: string) =>
    (
      await resolve(python, '--no-deps', { ...wanted, file: undefined, added: [], lines: [...indexes, line] })
    )?.[0]

  async function isGap(python: string, { name, version, sdist, wheels }: Locked): Promise<boolean> {
    if (wheels || !sdist) return false
    // Current code also uses packages whose last release is old. Those usually compile.
    if (!wanted.isLocked && (await lookUp(python, name))?.version === version) return false
    for (const other of candidates) if ((await lookUp(other, `${name}==${version}`))?.wheels) return true
    return false
  }
  async function gapsOf(python: string, option: string): Promise<Gaps> {
    const packages = await resolve(python, option)
    if (!packages) return undefined
    const previous = `3.${Number(python.slice(2)) - 1}`
    // uv takes an older release if that of the day has no file for this Python.
    const compares = target.asOf && option === '--no-deps' && candidates.includes(previous)
    const others = compares ? await resolve(previous, option) : []
    const gaps: string[] = []
    for (const one of packages)
      if (others?.some((other) => isNewer(other, one)) || (await isGap(python, one))) gaps.push(one.name)
    return gaps
  }

  let [best = ''] = candidates
  // The direct requirements come first, because uv builds no source archive for them.
  for (const option of candidates.length > 1 ? ['--no-deps', wanted.mayBuild ? slowSources : '--deps'] : []) {
    let fewest = Infinity
    for (const python of candidates.slice(candidates.indexOf(best))) {
      const count = (await gapsOf(python, option))?.length ?? Infinity
      if (count < fewest) best = python
      fewest = Math.min(fewest, count)
      if (!fewest) break
    }
    if (fewest === Infinity) break
  }
  return best
}

const isNewer = ({ name, version }: Locked, other: Locked) =>
  name === other.name &&
  !!version &&
  !!other.version &&
  pep440.satisfies(version, `>${other.version.split('+')[0]}`)
