// Versions of Python and of its packages (PEP 440).
import * as pep440 from '@renovatebot/pep440'

/** Returns a key that is the same for all spellings of a version, such as 2.9 and 2.9.0+cpu. Invalid text is its own key. */
export function releaseKey(version: string): string {
  const [text = ''] = version.split('+', 1)
  // A wheel's file name has an underscore for each hyphen.
  const parsed = pep440.parse(text.replaceAll('_', '-'))
  if (!parsed) return text
  const { epoch, release, pre, post, dev } = parsed
  return JSON.stringify([epoch, release.slice(0, release.findLastIndex(Boolean) + 1), pre, post, dev])
}

/**
 * Returns the minor versions of Python 3 that suit a request, which is a version such as "3.10.4" or a specifier. Invalid
 * clauses are ignored, because the installer reports them.
 */
export function allowedMinors(request: string, minors: readonly number[]): number[] {
  const clauses = request
    .slice(0, 200)
    .split(',')
    .map((clause) => clause.replace(/^[= ]*(3\.\d+)(?:\D.*)?$/, '==$1.*'))
    // Old projects write `>=3.6.*`, which uv accepts.
    .map((clause) => clause.replace(/^( *[<>~]=? *3\.\d+)\.\*/, '$1.0'))
    // The library throws for numbers that JavaScript prints with an exponent.
    .filter((clause) => !/\d{10}/.test(clause) && pep440.validRange(clause))
  // `<=3.10` allows 3.10.0, but no current image has the patch version 0.
  return minors.filter((minor) =>
    clauses.every((clause) => [1, 99].some((patch) => pep440.satisfies(`3.${minor}.${patch}`, clause))),
  )
}
