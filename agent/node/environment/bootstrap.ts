import { lockFile, toolsPath } from '../../../contract/kernels/kernel.ts'
import type { Launch } from '../attempt/runtime.ts'

/** Returns the words that run a command with kernels activated, or none if there are no kernels. */
export function bootstrap(kernels: readonly string[] = [], ...options: string[]): string[] {
  const named = kernels.flatMap((name) => ['--kernel', name])
  return named.length ? ['/bin/sh', `${toolsPath}/submarine-bootstrap.sh`, ...named, ...options, '--'] : []
}

/** Like `bootstrap`, and saves the lock with the outputs. It avoids /output, which some programs expect to be empty. */
export const firstBootstrap = ({ kernels }: Launch, hasCodeMount: boolean): string[] =>
  bootstrap(
    kernels?.names,
    ...(kernels?.savesLock ? ['--save-lock', `${hasCodeMount ? '/code' : '/output'}/${lockFile}`] : []),
  )
