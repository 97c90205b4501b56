// The suite's own Docker Engine. The pack has no client for it.
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { jobDirectory, type Server } from './server.ts'

export async function askDocker(method: string, url: string, body = Readable.from([])): Promise<string> {
  const headers = { 'content-type': 'application/json' }
  const sent = body.pipe(request({ socketPath: '/run/docker.sock', method, path: url, headers }))
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  return text(response)
}

/** Starts a shell command as `docker run` would, with the jobs' code and the GPU. `output` waits for its end. */
export async function startContainer(
  { image, gpu, transcript }: Server,
  command: string,
  binds: string[] = [],
) {
  const options = {
    Image: image,
    Cmd: ['sh', '-c', command],
    WorkingDir: '/code',
    Tty: true,
    HostConfig: {
      Binds: [`${jobDirectory}:/code:ro`, ...binds],
      DeviceRequests: gpu ? [{ Driver: 'cdi', DeviceIDs: [`nvidia.com/gpu=${gpu}`] }] : [],
      NetworkMode: 'host',
      ShmSize: 16 * 1024 ** 3,
    },
  }
  const created = await askDocker('POST', '/containers/create', Readable.from([JSON.stringify(options)]))
  const url = `/containers/${(JSON.parse(created) as { Id: string }).Id}`
  const refusal = await askDocker('POST', `${url}/start`)
  if (refusal) throw new Error(`Docker did not start the container: ${created} ${refusal}`)
  const log = () => askDocker('GET', `${url}/logs?stdout=1`)
  return {
    output: () => askDocker('POST', `${url}/wait`).then(log),
    async [Symbol.asyncDispose]() {
      transcript.push(`$ docker run ${command}\n${(await log()).slice(-4000)}`)
      await askDocker('DELETE', `${url}?force=1`)
    },
  }
}
