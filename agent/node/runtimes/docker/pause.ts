// Pauses containers. The lease watchdog loads this file too, so it does not use dockerode.
import { once } from 'node:events'
import { readdir, readFile } from 'node:fs/promises'
import http from 'node:http'
import { text } from 'node:stream/consumers'

/** Sends a request without a body to the Docker Engine. Throws only if the engine does not respond. */
export async function askEngine(socketPath: string, method: string, path: string) {
  const request = http.request({ socketPath, method, path, signal: AbortSignal.timeout(15_000) })
  const [response] = (await once(request.end(), 'response')) as [http.IncomingMessage]
  return { status: response.statusCode ?? 500, body: await text(response) }
}

/** Pauses a container, or kills it if the engine cannot pause it. Throws if the engine does not respond. */
export async function pauseContainer(socket: string, id: string): Promise<void> {
  try {
    // 404 and 409 mean that the container has ended, or is paused already.
    if ((await askEngine(socket, 'POST', `/containers/${id}/pause`)).status < 500) return
    const { status, body } = await askEngine(socket, 'POST', `/containers/${id}/kill`)
    if (status >= 500) throw new Error(`failed to pause or kill container ${id}: ${body}`)
  } finally {
    // Docker unpauses a container to kill it, and when the engine stops. The pending signal holds its processes then.
    await signalProcesses(id, 'SIGSTOP')
  }
}

/** Signals all processes of a container that this process can see and may signal. */
export async function signalProcesses(id: string, signal: NodeJS.Signals): Promise<void> {
  for (const pid of (await readdir('/proc')).filter(Number))
    try {
      if ((await readFile(`/proc/${pid}/cgroup`, 'latin1')).includes(id)) process.kill(Number(pid), signal)
    } catch {
      // The process has ended, or the agent is not root.
    }
}
