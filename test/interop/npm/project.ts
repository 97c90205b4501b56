import { execFile } from 'node:child_process'
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'

const modules = path.resolve(import.meta.dirname, '../../../node_modules')
const run = promisify(execFile)

/** Installs a tarball in an empty project. `cwd` must be outside the repository, to expose undeclared dependencies. */
export async function install(cwd: string, tarball: string): Promise<void> {
  await writeFile(path.join(cwd, 'package.json'), JSON.stringify({ private: true, type: 'module' }))
  await run('npm', ['install', '--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund', tarball], {
    cwd,
  })
  await mkdir(path.join(cwd, 'node_modules/@types'), { recursive: true })
  for (const name of ['@types/node', 'undici-types'])
    await symlink(path.join(modules, name), path.join(cwd, 'node_modules', name))
}

/** Checks files of the project strictly. Throws with the compiler's errors. */
export async function typeCheck(cwd: string, files: readonly string[]): Promise<void> {
  const options = `--ignoreConfig --noEmit --strict --target es2024 --lib es2024 --types node --module nodenext`
  const args = [path.join(modules, 'typescript/bin/tsc'), ...options.split(' '), ...files]
  await run(process.execPath, args, { cwd }).catch((error: { stdout: string }) => {
    throw new Error(`Type check failed:\n${error.stdout}`)
  })
}
