import { type Client, urlOf } from '../../../contract/api/client.ts'
import { volumeRoutes } from '../../../contract/api/routes/volumes.ts'
import { baseName, type FileSource } from '../../ui/files/source.ts'

/** Returns the files of a volume's last sync, or of one of its conflict copies. */
export function volumeSource(
  api: Pick<Client, 'call'>,
  volume: string,
  conflict: number | undefined,
): FileSource {
  const request = (path: string, more = {}) => ({
    params: { volume },
    query: { path: path || undefined, conflict, ...more },
  })
  const url = (path: string) => urlOf(volumeRoutes['volumes.download'], request(path))
  return {
    list: (path, page) => api.call('volumes.files', request(path, page)),
    fileUrl: ({ path }) => url(path),
    archiveUrl: url,
    directoryRequest: (path) => ({
      name: baseName(path || volume),
      directory: { kind: 'volume', volume, conflict, path },
    }),
  }
}
