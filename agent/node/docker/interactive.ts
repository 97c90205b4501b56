// The command of an interactive attempt runs as an exec, so that it starts on its user's terminal. The container's own
// process only waits, and then exits with the command's exit code (docs/decisions/0014-interactive-runs-and-copy.md).
import type Docker from 'dockerode'
import { within } from '../deadline.ts'

const commandLabel = 'submarine.interactive'

/**
 * Waits for the line `exit CODE` on stdin. SIGTERM interrupts `read`, and is passed on to all other processes, so that
 * they get their grace period. The script needs only shell built-ins.
 */
const waiter = `trap 'signalled=1; kill -TERM -1 2>/dev/null || exit 143' TERM
while signalled=; read -r word code || [ "$signalled" ]; do [ "$word" = exit ] && exit "$code"; done
exit 129`

/** Replaces a container's command with one that waits, and saves the original in a label. */
export function withDeferredCommand<T extends Docker.ContainerCreateOptions>(spec: T): T {
  const command = [spec.Entrypoint ?? [], spec.Cmd ?? []].flat()
  return {
    ...spec,
    Entrypoint: ['/bin/sh', '-c', waiter],
    Cmd: [],
    OpenStdin: true,
    Labels: { ...spec.Labels, [commandLabel]: JSON.stringify(command) },
  }
}

/** Returns the command that `withDeferredCommand` saved. It includes the image's entrypoint. */
export async function deferredCommand(container: Docker.Container): Promise<string[]> {
  return JSON.parse((await container.inspect()).Config.Labels[commandLabel] ?? '') as string[]
}

/** Makes the container exit with a code, or else kills it. Never throws. */
export async function exitWith(container: Docker.Container, code: number): Promise<void> {
  const sendExit = async () => {
    const stdin = await container.attach({ hijack: true, stream: true, stdin: true })
    // The engine may pass the body of the attach request to stdin, so the line starts with a newline.
    stdin.on('error', () => undefined).resume()
    stdin.write(`\nexit ${code}\n`)
    await container.wait().finally(() => stdin.end())
  }
  await within(10_000, sendExit(), 'the Docker Engine').catch(() => container.kill().catch(() => undefined))
}
