// Rewrites RUN, LABEL, COPY and ADD for Docker's classic builder.
import path from 'node:path/posix'
import { unescape } from 'node:querystring'
import {
  checkFlags,
  dockerfileError,
  expand,
  flagOf,
  type Instruction,
  jsonForm,
  pairsOf,
  quoted,
  substitute,
  type Variables,
  wordsOf,
} from './dockerfile.ts'

/** A path in the archive that the builder receives: a part of the user's context, a text, or a download. */
export type ContextPart = { readonly path: string; readonly mode: number | undefined } & (
  | { readonly source: string }
  | { readonly content: string }
  | { readonly url: string; readonly checksum: string | undefined }
)

/** The command of a RUN instruction, or other instructions as text for Docker's builder. */
export type Action = readonly string[] | string

/** An action with the values of the ARG instructions before it. */
export interface Step {
  readonly action: Action
  readonly args?: Readonly<Record<string, string>>
}

/** The user's files are in this directory of the archive. With the prefix, no source can expand to a URL. */
export const contextDirectory = 'context'

const runScript = 'f=$(mktemp) && printf %s "$0" >"$f" && chmod +x "$f" && "$f" && rm "$f"'

/** Returns the command of a RUN instruction, with its heredocs. */
export function runCommand(at: Instruction, shell: readonly string[]): string[] {
  const [first] = at.heredocs
  if (!first) return jsonForm(at.text) ?? [...shell, at.text]
  const isScript = at.text.replace(/ +/, '') === first.word
  const script = isScript
    ? first.content
    : `${at.text}\n${at.heredocs.map(({ content, name }) => `${content}${name}\n`).join('')}`
  return script.startsWith('#!') ? ['/bin/sh', '-c', runScript, script] : [...shell, script]
}

/** The container of a step gets the image's labels, and the agent recognizes its own containers by theirs. */
export function rewriteLabel(at: Instruction, variables: Variables): string {
  const pairs = pairsOf(at, variables)
  if (pairs.some(([name]) => name.startsWith('submarine.') || name.includes('=')))
    throw dockerfileError(at, 'The name of a label must not start with "submarine." or contain "=".')
  return `LABEL ${pairs.map((pair) => pair.map(quoted).join('=')).join(' ')}`
}

export interface Copy {
  readonly sources: readonly string[]
  readonly target: string
  readonly mode: number | undefined
  /** The `--chown` flag with a leading space, or an empty text. */
  readonly chown: string
}

/** Reads the arguments of COPY or ADD. Throws ProblemError `invalid_spec`. */
export function readCopy(at: Instruction, variables: Variables): Copy {
  checkFlags(at, ['chown', 'chmod', 'link', at.keyword === 'ADD' ? 'checksum' : 'from'])
  const sources = jsonForm(at.text) ?? wordsOf(at.text)
  const target = sources.pop()
  if (!target || !sources.length) throw dockerfileError(at, `${at.keyword} needs a source and a destination.`)
  const [chmod = '', chown = ''] = ['chmod', 'chown'].map((name) =>
    expand(at, flagOf(at, name) ?? '', variables),
  )
  if (!/^0?[0-7]{0,4}$/.test(chmod)) throw dockerfileError(at, '--chmod needs an octal mode, such as 755.')
  return { sources, target, mode: chmod ? parseInt(chmod, 8) : undefined, chown: chownFlag(at, chown) }
}

export function chownFlag(at: Instruction, user: string): string {
  if (!/^[\w.:-]*$/.test(user))
    throw dockerfileError(at, `${JSON.stringify(user)} is not a valid user or group.`)
  return user && ` --chown=${user}`
}

/** Returns a COPY or ADD instruction that reads only from the archive, and adds the parts that it needs. */
export function rewriteCopy(at: Instruction, variables: Variables, parts: ContextPart[]): string[] {
  const { sources, target, mode, chown } = readCopy(at, variables)
  const located = sources.map((word): [keyword: string, path: string] => {
    const heredoc = at.heredocs.find((one) => one.word === word)
    const source = expand(at, word, variables)
    const directory = `part-${parts.length}`
    if (heredoc) {
      const content = /["']/.test(word) ? heredoc.content : substitute(at, heredoc.content, variables)
      parts.push({ path: `${directory}/${heredoc.name}`, mode, content })
      return ['COPY', `${directory}/${heredoc.name}`]
    }
    if (at.keyword === 'ADD' && /^(\w+:\/\/|git@)/.test(source)) {
      const file = `${directory}/${downloadName(at, source)}`
      const checksum = flagOf(at, 'checksum')
      parts.push({
        path: file,
        mode: mode ?? 0o600,
        url: source,
        checksum: checksum && expand(at, checksum, variables),
      })
      // ADD does not unpack a download.
      return ['COPY', file]
    }
    if (flagOf(at, 'checksum') !== undefined) throw dockerfileError(at, 'ADD --checksum needs an HTTP URL.')
    if (mode === undefined) return [at.keyword, `${contextDirectory}/${word}`]
    const names = path.join('/', source).split('/').filter(Boolean)
    const wildcard = names.findIndex((name) => /[*?[]/.test(name))
    parts.push({
      path: directory,
      mode,
      source: names.slice(0, wildcard < 0 ? undefined : wildcard).join('/'),
    })
    return [at.keyword, `${directory}/${word}`]
  })
  return [...Map.groupBy(located, ([keyword]) => keyword)].map(
    ([keyword, group]) => `${keyword}${chown} ${JSON.stringify([...group.map(([, file]) => file), target])}`,
  )
}

function downloadName(at: Instruction, source: string): string {
  const url = URL.parse(source)
  if (!url || !/^https?:$/.test(url.protocol) || url.pathname.endsWith('.git'))
    throw dockerfileError(at, 'ADD can download only files over HTTP. For a repository, use RUN git clone.')
  return path.basename(unescape(url.pathname)).replace(/^\.*$/, 'download')
}
