// Judges images by their names. A request is a Python version such as "3.10", a specifier (PEP 440), or "" for any.
// Only minor versions count. The build checks the exact one, and installs another interpreter if needed.
import { allowedMinors } from '../../../contract/kernels/python-versions.ts'

/** Minor versions of Python 3, with those first that most projects have wheels for. */
const preferred = [12, 11, 10, 13, 14, 9, 8, 15, 7]
const imageName =
  /(?:^|\/)(?:python:(?:3\.(\d+)(?:\.\d+)?|3|latest)(-slim)?(?:-(?!alpine|windows|rc)[a-z]+)?|(pytorch):[\w.-]+)$/

/** Returns the official image for a request. It has a compiler and git. */
export const officialImage = (request: string): string =>
  `python:3.${allowedMinors(request, preferred)[0] ?? preferred[0]}`

/** Returns the names that are images with Python and glibc, best first. An ideal one has the version, a compiler and git. */
export function rankImages(names: readonly string[], request: string): { name: string; isIdeal: boolean }[] {
  const allowed = allowedMinors(request, preferred)
  const scored = names.toSorted().flatMap((name) => {
    const [isPython, minor, slim, pytorch] = imageName.exec(name) ?? []
    if (!isPython) return []
    const position = preferred.indexOf(Number(minor))
    const flaws = (allowed.includes(Number(minor)) ? 0 : 2) + ((slim ?? pytorch) ? 1 : 0)
    return { name, isIdeal: !flaws, penalty: 100 * flaws + (position < 0 ? preferred.length : position) }
  })
  return scored.sort((a, b) => a.penalty - b.penalty)
}
