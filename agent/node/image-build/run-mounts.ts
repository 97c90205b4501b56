// The classic builder cannot mount anything. A script moves the files into place for one step, and then undoes that.
import path from 'node:path/posix'
import { dockerfileError, expand, type Instruction, pairOf, quoted, type Variables } from './dockerfile.ts'
import type { Action } from './instructions.ts'

export interface Mount {
  readonly target: string
  /** The path that a bind mount shows. Other mounts start as an empty directory. */
  readonly source: string | undefined
  /** The stage or image that has the source. The default is the context. */
  readonly from: string | undefined
  readonly mode: string
  readonly owner: string
}

/** The source of each mount is copied to this directory of the image, named by its index. */
export const mountsDirectory = '/.submarine-mounts'
export const mountScriptPath = `${mountsDirectory}/run`

const mostMounts = 20
const knownOption =
  /^(type|target|dst|destination|source|src|from|rw|readwrite|ro|readonly|id|sharing|mode|uid|gid|size)$/

/** Returns the mounts of a RUN instruction, outer ones first. Throws ProblemError `invalid_spec`. */
export function readMounts(at: Instruction, variables: Variables): Mount[] {
  if (at.flags.length > mostMounts) throw dockerfileError(at, `A step can have at most ${mostMounts} mounts.`)
  return at.flags
    .map(([, text]) => readMount(at, expand(at, text, variables)))
    .sort((a, b) => Number(!a.source) - Number(!b.source) || a.target.length - b.target.length)
}

function readMount(at: Instruction, text: string): Mount {
  const refusal = (why: string) => dockerfileError(at, `RUN --mount=${text} ${why}`)
  const options: Record<string, string | undefined> = {}
  for (const [name, value] of text.split(',').map(pairOf)) options[name.toLowerCase()] = value
  const {
    type = 'bind',
    from,
    src = '',
    source = src,
    destination,
    dst = destination,
    target = dst,
  } = options
  const { uid = '0', gid = '0', mode = type === 'tmpfs' ? '1777' : '755' } = options
  if (!['bind', 'cache', 'tmpfs'].includes(type))
    throw refusal('is not supported. Build with Docker and use `submarine image import`.')
  const unknown = Object.keys(options).find((name) => !knownOption.test(name))
  if (unknown !== undefined) throw refusal(`has the unknown option "${unknown}".`)
  if (!target || path.normalize(target) === '/') throw refusal('needs a target other than /.')
  if (!/^\d+:\d+:[0-7]+$/.test(`${uid}:${gid}:${mode}`)) throw refusal('needs numbers for uid, gid and mode.')
  return {
    target: path.normalize(target).replace(/\/$/, ''),
    source: type === 'bind' || from ? path.join('/', source) : undefined,
    from,
    mode,
    owner: `${uid}:${gid}`,
  }
}

/** Each function is a subshell, so that it changes no variable of the step. The first argument is the mount's copy. */
const functions = `set -e
create_parent() (
  parent=\${2%/*}
  [ -d "$parent/" ] || { create_parent "$1" "$parent"; mkdir "$parent"; echo >>"$1.parents"; }
)
attach() (
  case $2 in /*) target=$2 ;; *) target=\${PWD%/}/$2 ;; esac
  cd /
  create_parent "$1" "$target"
  target=$(readlink -f "$target")
  [ "$target" != / ] || { echo "Cannot mount over /. Set a WORKDIR first."; exit 1; }
  echo "$target" >"$1.target"
  [ -e "$1" ] || mkdir -m "$3" "$1"
  [ "$4" = 0:0 ] || chown "$4" "$1"
  [ ! -e "$target" ] || mv "$target" "$1.hidden"
  mv "$1" "$target"
)
empty() (
  read -r target <"$1.target"
  # Root removes later what this user cannot.
  { chmod -R u+w "$target" || :; rm -rf "$target"/* "$target"/.[!.]* || :; } 2>/dev/null
)
detach() (
  cd /
  read -r target <"$1.target"
  rm -rf "$target"
  [ ! -e "$1.hidden" ] || mv "$1.hidden" "$target"
  [ ! -e "$1.parents" ] || while read -r _; do
    target=\${target%/*}
    rmdir "$target" 2>/dev/null || break
  done <"$1.parents"
)`

/** Returns the script at `mountScriptPath`. Its arguments are a phase, and the command of the step. */
export function mountScript(mounts: readonly Mount[]): string {
  const calls = (name: string) =>
    mounts.map(
      ({ target, mode, owner }, index) =>
        `${name} ${mountsDirectory}/${index} '${target.replaceAll("'", `'\\''`)}' ${mode} ${owner}`,
    )
  const phase = (lines: string[]) => `(PATH=/usr/bin:/bin:$PATH; ${lines.join('; ')})`
  const before = phase(calls('attach'))
  const after = phase([...calls('detach').reverse(), `rm -rf ${mountsDirectory}`])
  return `${functions}
case $1 in
  before) ${before} ;;
  as-user) shift; (exec "$@"); ${phase(calls('empty'))} ;;
  after) ${after} ;;
  as-root) shift; ${before}; cd "$PWD"; (exec "$@"); ${after} ;;
esac
`
}

/** Returns the instructions that run a command with its mounts. A cache is emptied in the same step, so no layer has it. */
export function mountedRun(command: readonly string[], user: string): Action[] {
  const run = (...args: string[]) => ['/bin/sh', mountScriptPath, ...args]
  if (/^(root|0|)$/.test(user)) return [run('as-root', ...command)]
  const asRoot = (phase: string) => ['USER 0', run(phase), `USER ${quoted(user)}`]
  return [...asRoot('before'), run('as-user', ...command), ...asRoot('after')]
}
