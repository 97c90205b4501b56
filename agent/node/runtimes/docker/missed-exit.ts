import { existsSync } from 'node:fs'
import type Docker from 'dockerode'

/** Normally the engine learns of an exit within milliseconds. */
const patienceMs = 15_000

/**
 * Notices that a container's command has exited while containerd was down. Docker then shows the container as running
 * for good, and after a kill as exited with 0. The real exit code is lost.
 */
export class MissedExit {
  /** Whether the exit that the engine reports is not the real one. */
  isMissed = false
  readonly #seesProcesses: () => boolean
  #goneSince: number | undefined

  /** `seesProcesses` returns whether the engine's PIDs are those of this host. */
  constructor(seesProcesses: () => boolean) {
    this.#seesProcesses = seesProcesses
  }

  /** Call this repeatedly while the engine shows the container as running. */
  async check(
    container: Docker.Container,
    { Running, Pid }: Docker.ContainerInspectInfo['State'],
  ): Promise<void> {
    if (!Running || !this.#seesProcesses() || existsSync(`/proc/${Pid}`)) return
    this.#goneSince ??= performance.now()
    if (performance.now() - this.#goneSince < patienceMs) return
    this.isMissed = true
    await container.kill().catch(() => undefined)
  }
}
