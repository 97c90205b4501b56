import { lstat } from 'node:fs/promises'
import path from 'node:path'
import { message } from '../../../../contract/messages/cluster.ts'
import { isScript } from '../../../../contract/workload/command-text.ts'
import { type Launch, StartFailure } from '../../attempt/runtime.ts'
import { listCommand, takesScript, taskCommand } from '../../environment/script.ts'
import { showsHome } from '../../../../contract/notebooks/editors.ts'
import { workdirOf } from '../../environment/workdir.ts'
import { homeOf } from '../../environment/task-user.ts'
import { bootstrap } from '../../environment/bootstrap.ts'
import { type ImageConfig, type ImageFiles, isOpen } from './image-files.ts'

/** A container's command and working directory. */
export interface ImageCommand {
  readonly command: readonly string[]
  readonly workdir: string
  /** The absolute paths of the programs and scripts that it names. */
  readonly programs: readonly string[]
  readonly notes: readonly string[]
}

const shell = /(^|\/)(ba|da|z)?sh$/
const interpreter = /(^|\/)((ba|da|z)?sh|python[\d.]*|torchrun)$/
const scriptName = /^\.\/|^[\w.][\w./-]*\.(py|sh|R|jl|js)$/
const rootCommand =
  /^[^#\n\r\u2028\u2029]*?(?<![\w./-])(?:\/usr)?(?:\/s?bin\/)?(gosu|su-exec|setpriv|runuser|sudo|chown|useradd|usermod|adduser|groupadd|apt-get|service|sshd|ldconfig)[ \t]/m
const checksUser = /\bid -u\b|\$\{?E?UID\b|\bwhoami\b/
const execsArguments = /\bexec\b[^\n]{0,200}\$\{?[@*]/
const skipEntrypoint = 'Use --entrypoint "" to run your command without it.'

/** Combines the image's ENTRYPOINT, CMD and WORKDIR with the spec, as `docker run` does. Throws StartFailure. */
export async function imageCommand(
  launch: Launch,
  files: ImageFiles,
  searchPath: string,
): Promise<ImageCommand> {
  const config = await files.config()
  const given = launch.entrypoint ?? config.Entrypoint ?? []
  // As in Docker, another entrypoint also drops the image's CMD.
  const words = launch.command.length || launch.entrypoint ? launch.command : (config.Cmd ?? [])
  if (!given.length && !words.length) throw new StartFailure('start_failed', message('start.no_command'))
  const imageDir = path.posix.resolve('/', config.WorkingDir ?? '/')
  const inImage = await scriptsIn(files, imageDir, [...given, ...words])
  const usesImageDir =
    launch.withoutCode && (imageDir !== '/' || inImage.length > 0 || !launch.command.length)
  // `exec` and `cp` must start in the directory that a session's editor shows.
  const workdir = showsHome(launch.command)
    ? homeOf(launch.person)
    : (workdirOf(launch) ?? (usesImageDir ? imageDir : '/code'))
  const lost = workdir === imageDir ? [] : await notUploaded(launch, inImage)
  // The user did not write these words, and cannot correct them.
  const anchored = (word: string) => (lost.includes(word) ? path.posix.join(imageDir, word) : word)
  const entrypoint = given.map(anchored)
  const command = launch.command.length ? words : words.map(anchored)
  const wrapper = await wrapperOf(entrypoint, files, searchPath, workdir)
  const missing = lost.find((word) => command.includes(word) || scriptWords(command).includes(word))
  return {
    command: combined(entrypoint, command, wrapper.script, launch),
    workdir,
    programs: [wrapper.file ?? '', ...entrypoint, ...command.slice(0, 2)]
      .filter((word) => word.startsWith('/'))
      .slice(0, 8),
    notes: [
      ...(missing
        ? [
            `${missing} is in the image's WORKDIR ${imageDir}, but the working directory is ${workdir}. Use --workdir ${imageDir}.`,
          ]
        : []),
      ...(launch.entrypoint ? [] : entrypointNotes(launch, config, wrapper)),
    ],
  }
}

const scriptWords = (command: readonly string[]) =>
  command
    .findLast((_, at) => command[at - 2] === '/bin/sh' && command[at - 1] === '-c')
    ?.split(/[\s;&|]+/, 32) ?? []

/** Returns the words of a command that are relative paths of scripts in a directory of the image. */
async function scriptsIn(
  files: ImageFiles,
  directory: string,
  command: readonly string[],
): Promise<string[]> {
  const words = [...command, ...scriptWords(command)]
  const found: string[] = []
  for (const word of words.filter((one) => one.length < 200 && scriptName.test(one)).slice(0, 4)) {
    const file = (await files.resolve(path.posix.join(directory, word))).found
    if (file && !file.isDirectory) found.push(word)
  }
  return found
}

async function notUploaded({ codeFolder }: Launch, words: readonly string[]): Promise<string[]> {
  const missing: string[] = []
  for (const word of words)
    await lstat(path.join(codeFolder, path.posix.resolve('/', word))).catch(() => missing.push(word))
  return missing
}

/** The program that an entrypoint runs, and its text if it is a shell script. */
interface Wrapper {
  readonly file?: string
  readonly mode?: number
  readonly script: string
}

async function wrapperOf(
  entrypoint: readonly string[],
  files: ImageFiles,
  searchPath: string,
  workdir: string,
): Promise<Wrapper> {
  // Init programs and shells come before the script.
  const word = entrypoint.find((one) => !shell.test(one) && !/(^|\/)(tini|dumb-init|env)$|^-/.test(one))
  if (word === undefined) return { script: '' }
  if (/\s/.test(word)) return { script: word }
  const directories = word.includes('/') ? [workdir] : [...searchPath.split(':').slice(0, 32), workdir]
  for (const directory of directories) {
    const { found } = await files.resolve(path.posix.resolve(workdir, directory, word))
    if (!found || found.isDirectory) continue
    const text = await files.text(found.path)
    const isShellScript = /^#![^\n]*\b(ba|da|z)?sh\b/.test(text) || word.endsWith('.sh')
    // A script that is passed to a shell only has to be readable.
    const mode = entrypoint.some((one) => shell.test(one)) ? found.mode | 0o001 : found.mode
    return { file: found.path, mode, script: isShellScript ? text : '' }
  }
  return { script: '' }
}

function combined(
  entrypoint: readonly string[],
  command: readonly string[],
  script: string,
  { kernels, command: given }: Launch,
): string[] {
  const [program = '', ...options] = entrypoint
  const inner = (given.length ? taskCommand : listCommand)(command, entrypoint)
  if (!entrypoint.length || takesScript(entrypoint)) return [...entrypoint, ...inner]
  if (shell.test(program) && options[0] === '-c' && !execsArguments.test(script))
    return [...entrypoint, ...(isScript(given) ? inner : command)]
  const isCondaRun = /(^|\/)(conda|mamba)$/.test(program) && options[0] === 'run'
  // Such an entrypoint may activate a conda environment of the image, which would hide the kernels.
  const again = isCondaRun || /^[ \t]*exec "\$@"/m.test(script) ? bootstrap(kernels?.names) : []
  return [...entrypoint, ...(command.length ? again : []), ...inner]
}

function entrypointNotes({ asks, command }: Launch, config: ImageConfig, wrapper: Wrapper): string[] {
  const entrypoint = config.Entrypoint ?? []
  const [program = '', option] = entrypoint
  const subject = `The image's ENTRYPOINT (${entrypoint.join(' ').slice(0, 200)})`
  if (program === '/init')
    return [`${subject} may have to be process 1, which it is not in a task. ${skipEntrypoint}`]
  const notes: string[] = []
  const isShellForm = shell.test(program) && option === '-c' && entrypoint.length === 3
  if (command.length && isShellForm && !/\$\{?[@*\d]/.test(wrapper.script))
    notes.push(`${subject} ignores your command. ${skipEntrypoint}`)
  const isProgram = /(^|\/)(python[\d.]*|vllm)$/.test(program) || (shell.test(program) && !option)
  if (isProgram && interpreter.test(command[0] ?? ''))
    notes.push(`${subject} receives your command as its arguments. ${skipEntrypoint}`)
  if (asks.user === 'root') return notes
  const remedy = 'Use --user root if the container policy allows it, or --entrypoint "" to skip it.'
  const expectsRoot = /^(root|0|)(:|$)/.test(config.User ?? '') && !checksUser.test(wrapper.script)
  const lines = [entrypoint.join(' '), ...wrapper.script.split('\n', 2000)].map((line) => line.slice(0, 300))
  const needed = expectsRoot ? rootCommand.exec(lines.join('\n'))?.[1] : undefined
  if (wrapper.mode !== undefined && !(wrapper.script ? isOpen(wrapper.mode) : wrapper.mode & 0o001))
    notes.push(`${subject} can be run only by its owner, and the task runs as your own user. ${remedy}`)
  else if (needed)
    notes.push(`${subject} runs ${needed}, which needs root, but the task runs as your own user. ${remedy}`)
  return notes
}
