// Patterns as in bash with `globstar`. The glob libraries compile to regular expressions, which can backtrack for hours.
import { expand } from 'brace-expansion'
import { ProblemError } from '../../../contract/index.ts'

/** A character, a set of characters, or null for `*`. */
type Token = string | RegExp | null

/** A position between two names of the patterns. Patterns with the same start share their states. */
export class GlobState {
  readonly literal = new Map<string, GlobState>()
  readonly wild: (readonly [tokens: readonly Token[], next: GlobState])[] = []
  /** The patterns that end here. */
  readonly ends: { readonly pattern: string; readonly needsDirectory: boolean }[] = []
  /** The state after `**`. In that state, it is the state itself. */
  globstar: GlobState | undefined

  get continues(): boolean {
    return this.literal.size > 0 || this.wild.length > 0 || !!this.globstar
  }
}

const maxBraces = 8
const maxNames = 20_000
const maxWildcardLength = 8192
/** The average number of comparisons that one name may cost. */
const stepsPerName = 4000

/** Matches an escaped character, a bracket expression, or any other character. */
const tokenSyntax =
  /\\.|\[(?:[!^]|(?![!^]))(?:\]|(?!\]))(?:\[:[a-z]+:\]|\\.|(?!\[:[a-z]+:\])[^\]\\]){0,255}\]|./gsu
const classes = new Map(
  Object.entries({
    alnum: '\\p{L}0-9',
    alpha: '\\p{L}',
    ascii: '\\0-\\x7f',
    blank: ' \\t',
    cntrl: '\\p{Cc}',
    digit: '0-9',
    graph: '\\S',
    lower: '\\p{Ll}',
    print: '\\P{Cc}',
    punct: '\\p{P}\\p{S}',
    space: '\\s',
    upper: '\\p{Lu}',
    word: '\\p{L}0-9_',
    xdigit: '0-9A-Fa-f',
  }),
)

export const tooComplex = (): ProblemError =>
  new ProblemError('invalid_request', 'The patterns are too complex for these files.', {
    hint: 'Use fewer or simpler patterns at a time.',
  })

/** Splits a path or a pattern. Throws ProblemError `invalid_request` unless it names something inside the top directory. */
export function namesOf(path: string): string[] {
  const names = path.split('/').filter((name) => name && name !== '.')
  // With an empty variable, "$DIR/*" must not mean everything.
  if (names.length && !path.startsWith('/') && !names.includes('..')) return names
  throw new ProblemError('invalid_request', `"${path.slice(0, 200)}" is not a path inside the outputs.`, {
    hint: "Use a relative path, as `submarine experiment files` shows it, or '*' for all that are not hidden.",
  })
}

/** Matches the names of a directory walk against many patterns. A directory that matches stands for all its contents. */
export class Glob {
  readonly start = new GlobState()
  #names = 0
  #wildcardLength = 0
  #stepsLeft = 1000 * stepsPerName

  /** The patterns in `literals` have no special characters. Throws ProblemError `invalid_request`. */
  constructor(patterns: readonly string[], literals: ReadonlySet<string>) {
    for (const pattern of patterns) {
      const isLiteral = literals.has(pattern)
      if (!isLiteral && pattern.split(/(?<!\\)\{/).length > maxBraces + 1) throw tooComplex()
      for (const text of isLiteral ? [pattern] : alternativesOf(pattern)) this.#add(pattern, text, isLiteral)
    }
  }

  /** Returns the states after a name. `**` enters only real directories. Throws ProblemError `invalid_request`. */
  next(states: readonly GlobState[], name: string, isDirectory: boolean): GlobState[] {
    const found = new Set<GlobState>()
    const isHidden = name.startsWith('.')
    let characters: string[] | undefined
    const advance = ({ literal, wild }: GlobState) => {
      const exact = literal.get(name)
      if (exact) found.add(exact)
      for (const [tokens, next] of wild)
        if ((!isHidden || tokens[0] === '.') && this.#matches(tokens, (characters ??= Array.from(name))))
          found.add(next)
    }
    for (const state of states) {
      const { globstar } = state
      if (globstar !== state) advance(state)
      if (globstar) advance(globstar)
      if (globstar && isDirectory && !isHidden) found.add(globstar)
    }
    if ((this.#stepsLeft += stepsPerName - states.length) < 0) throw tooComplex()
    return [...found]
  }

  #add(pattern: string, text: string, isLiteral: boolean): void {
    const names = namesOf(text)
    if ((this.#names += names.length + text.length / 100) > maxNames) throw tooComplex()
    let state = this.start
    for (const [at, name] of names.entries()) {
      const isGlobstar = name === '**' && !isLiteral
      if (isGlobstar && names[at + 1] === '**') continue
      if (isGlobstar && at < names.length - 1) {
        state = state.globstar ??= new GlobState()
        state.globstar = state
        continue
      }
      // At the end, `**` also matches the directory before it.
      if (isGlobstar) state.ends.push({ pattern, needsDirectory: true })
      state = this.#after(state, name, isLiteral)
    }
    state.ends.push({ pattern, needsDirectory: /\/\.?$/.test(text) })
  }

  #after(state: GlobState, name: string, isLiteral: boolean): GlobState {
    if (isLiteral || !/[*?[]/.test(name.replace(/\\./gs, ''))) {
      const exact = isLiteral ? name : name.replace(/\\(.)/gs, '$1')
      const next = state.literal.get(exact) ?? new GlobState()
      state.literal.set(exact, next)
      return next
    }
    if ((this.#wildcardLength += name.length) > maxWildcardLength) throw tooComplex()
    const next = new GlobState()
    state.wild.push([(name.match(tokenSyntax) ?? []).map(tokenOf), next])
    return next
  }

  /** Only the last `*` is ever retried, so the time is at most the product of both lengths. */
  #matches(tokens: readonly Token[], name: readonly string[]): boolean {
    let next = 0
    let afterStar = -1
    for (let at = 0, retryAt = 0; at < name.length; this.#stepsLeft--) {
      const token = tokens[next++]
      if (token === null) {
        afterStar = next
        retryAt = at
      } else if (typeof token === 'object' ? token.test(name[at] ?? '') : token === name[at]) at++
      else if (afterStar < 0) return false
      else {
        next = afterStar
        at = ++retryAt
      }
    }
    while (tokens[next] === null) next++
    return next === tokens.length
  }
}

function alternativesOf(pattern: string): string[] {
  const max = 1000
  // Trees store a backslash as %5C.
  const all = expand(pattern.replaceAll('\\\\', '%5C'), { max: max + 1, maxLength: Infinity })
  if (all.length > max) throw tooComplex()
  return all
}

function tokenOf(text: string): Token {
  if (text === '*') return null
  if (text === '?') return /./su
  if (!/^\[./s.test(text)) return unescaped(text)
  const isNegated = /^\[[!^]/.test(text)
  const members = text.slice(isNegated ? 2 : 1, -1).matchAll(/\[:([a-z]+):\]|(\\?.)(?:-(\\?.))?/gsu)
  const ranges = Array.from(members, ([, name, from = '', to = from]) => {
    if (name) return classes.get(name) ?? ''
    const [low = 0, high = 0] = [from, to].map((one) => unescaped(one).codePointAt(0))
    return low > high ? '' : `\\u{${low.toString(16)}}-\\u{${high.toString(16)}}`
  })
  return new RegExp(`[${isNegated ? '^' : ''}${ranges.join('')}]`, 'u')
}

const unescaped = (character: string) => character.replace(/^\\(?=.)/s, '')
