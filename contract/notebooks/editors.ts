import { toolsPath } from '../kernels/kernel.ts'

/**
 * The programs that a session can run. Each name is also that of a preset, of its kernel, and of the environment setting
 * that replaces the preset. `glibc` is the oldest version that the kernel works with.
 */
export const editors = {
  jupyterlab: { title: 'JupyterLab', role: 'lab', program: `${toolsPath}/start-lab`, glibc: '2.17' },
  vscode: { title: 'VS Code', role: 'vscode', program: `${toolsPath}/start-vscode`, glibc: '2.28' },
} as const
export type Editor = keyof typeof editors
export const editorNames = Object.keys(editors) as Editor[]

export const isEditor = (name: string | undefined): name is Editor => Object.hasOwn(editors, name ?? '')

/** Returns the editor that a session's command starts, or undefined for any other command. */
export const editorOf = ([program]: readonly string[]): Editor | undefined =>
  editorNames.find((name) => editors[name].program === program)

/** Returns the idle timeout in a session's command, in seconds, or undefined for any other command. */
export const idleSecondsOf = (command: readonly string[]): number | undefined =>
  (editorOf(command) && Number(command[3])) || undefined

/** Whether a command starts a session that shows the home volume instead of /code. */
export const showsHome = (command: readonly string[]): boolean =>
  !!editorOf(command) && command.at(-1) === 'home'

/** Returns the editor whose kernel a command needs. That of JupyterLab also has papermill, which `runipy` uses. */
export function editorKernelOf(command: readonly string[]): Editor | undefined {
  const [program, option, script = ''] = command
  const runsNotebook = program === 'runipy' || (option === '-c' && /(^|[\s;&|])runipy\s/.test(script))
  return runsNotebook ? 'jupyterlab' : editorOf(command)
}
