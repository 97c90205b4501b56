import { createServer } from 'node:net'
import { type ProblemCode, ProblemError } from '../../contract/index.ts'

/** Throws the error that the agent would get if it listened on this address now. */
export async function checkPort(host: string, port: number, option?: string): Promise<void> {
  const server = createServer()
  try {
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject)
      server.listen(port, host, resolve)
    })
  } catch (error) {
    throw portTaken(error, option)
  }
  await new Promise((resolve) => server.close(resolve))
}

/**
 * Converts a listen error to a ProblemError. Temporary conditions, such as an address that is not up yet after a boot,
 * become `busy`, so that the service restarts the agent.
 */
export function portTaken(error: unknown, option = '--bind'): unknown {
  const { code, syscall, address, port } = error as NodeJS.ErrnoException & {
    address?: string
    port?: number
  }
  if (syscall !== 'listen') return error
  const at = `${address}:${port}`
  const why: Record<string, [ProblemCode, string, string]> = {
    EADDRINUSE: [
      'busy',
      `${option === '--bind' ? 'Address' : "The gateway's address"} ${at} is already in use.`,
      `Stop the agent or other process that uses it, or choose another port with ${option}.`,
    ],
    EADDRNOTAVAIL: [
      'busy',
      `${address} is not an address of this host.`,
      'Set --bind to an address of this host, or to 0.0.0.0 for all addresses.',
    ],
    EACCES: [
      'conflict',
      `Permission denied: cannot listen on ${at}.`,
      `Choose a port above 1023 with ${option}.`,
    ],
  }
  const [problem, message, hint = ''] = why[code ?? ''] ?? []
  return problem ? new ProblemError(problem, message, { cause: error, hint }) : error
}
