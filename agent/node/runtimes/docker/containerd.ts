// With the containerd image store, Docker does not say where a container's files are. containerd does, over gRPC. The
// field numbers are those of https://github.com/containerd/containerd/tree/main/api.
import { connect } from 'node:http2'
import { createConnection } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { within } from '../../host/deadline.ts'
import { fieldsOf, messageOf, stringsMessage } from '../../host/protobuf.ts'
import type { EngineFacts } from '../../host/docker-engine.ts'

type Facts = Pick<EngineFacts, 'Containerd' | 'Driver' | 'DriverStatus'>

/** Whether the engine uses the containerd image store, and names its socket, as it does since version 27. */
export const usesContainerd = ({ Containerd, DriverStatus }: Facts): boolean =>
  !!Containerd?.Address && !!DriverStatus?.some(([, type]) => type === 'io.containerd.snapshotter.v1')

/** Returns an option of a container's mount, if that is an overlay. Throws if containerd does not respond or refuses. */
export async function overlayOption(
  facts: Facts,
  container: string,
  name: 'upperdir' | 'lowerdir',
): Promise<string | undefined> {
  const response = await call(facts, 'snapshots.v1.Snapshots/Mounts', stringsMessage(facts.Driver, container))
  const options = repeated(messageOf(response).get(1), 4).map(String)
  return options.find((option) => option.startsWith(`${name}=`))?.slice(name.length + 1)
}

/** Returns the directory of all layers, which Docker's `data-root` does not move. Throws like `overlayOption`. */
export async function snapshotsDirectory(facts: Facts): Promise<string | undefined> {
  const filter = `type==io.containerd.snapshotter.v1,id==${facts.Driver}`
  const response = await call(facts, 'introspection.v1.Introspection/Plugins', stringsMessage(filter))
  const exported = repeated(messageOf(response).get(1), 5).map(messageOf)
  return exported
    .find((entry) => String(entry.get(1)) === 'root')
    ?.get(2)
    ?.toString()
}

/** Returns whether an image was pulled from a registry or pushed to one. Throws like `overlayOption`. */
export async function isInRegistry(facts: Facts, image: string): Promise<boolean> {
  const response = await call(facts, 'content.v1.Content/Info', stringsMessage(image))
  const labels = repeated(messageOf(response).get(1), 5).map((entry) => String(messageOf(entry).get(1)))
  return labels.some((name) => name.startsWith('containerd.io/distribution.source.'))
}

const repeated = (bytes: Buffer | undefined, field: number): Buffer[] =>
  [...fieldsOf(bytes)].flatMap(([number, value]) => (number === field ? [value] : []))

/** Makes one unary call (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md). */
async function call({ Containerd }: Facts, method: string, request: Buffer): Promise<Buffer> {
  const session = connect('http://containerd', {
    createConnection: () => createConnection(Containerd?.Address ?? ''),
  })
  // The stream fails with the same error.
  session.on('error', () => undefined)
  try {
    const stream = session.request({
      ':method': 'POST',
      ':path': `/containerd.services.${method}`,
      'content-type': 'application/grpc',
      'containerd-namespace': Containerd?.Namespaces?.Containers ?? 'moby',
    })
    let refusal = 'no response'
    stream.on('response', (headers) => (refusal = String(headers['grpc-message'] ?? refusal)))
    const prefix = Buffer.alloc(5)
    prefix.writeUInt32BE(request.length, 1)
    stream.end(Buffer.concat([prefix, request]))
    const response = await within(10_000, buffer(stream), 'containerd')
    if (response.length < prefix.length) throw new Error(`containerd: ${refusal}`)
    return response.subarray(prefix.length)
  } finally {
    session.destroy()
  }
}
