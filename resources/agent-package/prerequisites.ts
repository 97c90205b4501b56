// The programs that a build needs besides Node and npm. Each is needed only for its first download.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { micromambaProgram } from '../../cli/mirror/conda.ts'

const installCommands = {
  darwin: { python: 'brew install python', micromamba: 'brew install micromamba' },
  win32: { python: 'winget install Python.Python.3.15', micromamba: 'winget install Mamba.Micromamba' },
  debian: { python: 'sudo apt install python3-venv' },
  fedora: { python: 'sudo dnf install python3.12' },
}
/** Debian and Ubuntu have no package. This is the installer that micromamba's documentation names. */
const micromambaInstaller = '"${SHELL}" <(curl -L micro.mamba.pm/install.sh)'

const runs = (program: string, args: string[]): boolean =>
  spawnSync(program, args, { stdio: 'ignore', timeout: 60_000 }).status === 0

/**
 * Returns the command of a Python that can create an environment with pip. Finding the program is not enough: Windows
 * and macOS have placeholders named python3, and Debian ships `ensurepip` separately.
 */
export function findPython(): string | undefined {
  const probe = ['-c', 'import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 8))']
  return ['python3', 'python', 'py', 'python3.12'].find((program) => runs(program, probe))
}

/** Throws one error that names every needed program that is missing, with the command that installs it. */
export function checkPrerequisites(needed: { python: boolean; micromamba: boolean }): void {
  const { platform } = process
  const linux = existsSync('/etc/redhat-release') ? 'fedora' : 'debian'
  const system = platform === 'darwin' || platform === 'win32' ? platform : linux
  const commands = { micromamba: micromambaInstaller, ...installCommands[system] }
  const missing: string[] = []
  if (needed.python && !findPython())
    missing.push(`Python 3.8 or newer with venv, to download uv. Install it with: ${commands.python}`)
  if (needed.micromamba && !runs(micromambaProgram(process.env), ['--version']))
    missing.push(`micromamba, to download the nodes' micromamba. Install it with: ${commands.micromamba}`)
  if (missing.length)
    throw new Error(
      `Cannot build the agent, because this computer lacks:\n  ${missing.join('\n  ')}\nThen run this command again in a new terminal.`,
    )
}
