// A hub for repositories of our own. It answers only the requests of `submarine mirror add`.
import { createHash, hash } from 'node:crypto'
import { once } from 'node:events'
import { createReadStream } from 'node:fs'
import { glob, stat } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'

async function entriesOf(directory: string) {
  const entries = []
  for await (const name of glob('**/*.*', { cwd: directory })) {
    const file = path.join(directory, name)
    const digest = createHash('sha256')
    for await (const chunk of createReadStream(file)) digest.update(chunk as Buffer)
    const lfs = { oid: digest.digest('hex') }
    entries.push({ type: 'file', path: name, size: (await stat(file)).size, oid: lfs.oid.slice(0, 40), lfs })
  }
  return entries
}

/** Serves a directory as the repository `name`, which is `ORG/NAME` or `datasets/ORG/NAME`. */
export async function startDirectoryHub(
  name: string,
  directory: string,
): Promise<Disposable & { url: string }> {
  const entries = await entriesOf(directory)
  const sha = hash('sha1', JSON.stringify(entries))
  const api = `/api/${name.startsWith('datasets/') ? name : `models/${name}`}`
  const server = createServer(({ url = '' }, response) => {
    const file = entries.find((one) => url === `/${name}/resolve/${sha}/${one.path}`)
    if (file) createReadStream(path.join(directory, file.path)).pipe(response)
    else if (url.startsWith(`${api}/revision/`)) response.end(JSON.stringify({ sha }))
    else if (url.startsWith(`${api}/tree/`)) response.end(JSON.stringify(entries))
    else response.writeHead(404).end()
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  }
}
