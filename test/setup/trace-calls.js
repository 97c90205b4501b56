// Preloaded with `--import`, this appends a line to the file in TRACE_CALLS for each costly call of the process:
// `TIME PID KIND DETAIL`, with the time in ms since 1970. Flushes in native code, such as LevelDB's, are not seen.
import channels from 'node:diagnostics_channel'
import fs from 'node:fs'
import promises from 'node:fs/promises'

const file = process.env['TRACE_CALLS']
if (file) {
  const output = fs.openSync(file, 'a')
  /** @type {(kind: string, detail: string) => void} */
  const trace = (kind, detail) => {
    const time = (performance.timeOrigin + performance.now()).toFixed(1)
    fs.writeSync(output, `${time} ${process.pid} ${kind} ${detail}\n`)
  }
  /** @type {(name: string, listener: (message: any) => void) => void} */
  const on = (name, listener) => channels.subscribe(name, listener)

  on('http.client.request.start', ({ request }) =>
    trace(request.socketPath ? 'docker' : 'sends', `${request.method} ${request.path}`),
  )
  on('http.server.request.start', ({ request }) => trace('serves', `${request.method} ${request.url}`))
  on('child_process', ({ process: child }) =>
    queueMicrotask(() => trace('runs', child.spawnargs.join(' ').replaceAll('\n', ' '))),
  )

  const handle = await promises.open(file)
  const prototype = Object.getPrototypeOf(handle)
  await handle.close()
  for (const name of ['sync', 'datasync']) {
    const flush = prototype[name]
    prototype[name] = function () {
      trace('flushes', fs.readlinkSync(`/proc/self/fd/${this.fd}`))
      return flush.call(this)
    }
  }
}
