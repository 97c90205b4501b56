import { randomBytes } from 'node:crypto'
import { chmodSync, globSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { Host } from '../../docker/lan.ts'
import { Daemons, exec } from './daemons.ts'

/** Starts Debian's PostgreSQL with the user `analyst`. */
export async function startPostgres(host: Host) {
  const [bin = ''] = globSync('/usr/lib/postgresql/*/bin')
  const daemons = new Daemons(host)
  const data = path.join(daemons.directory, 'data')
  const file = path.join(daemons.directory, 'password')
  const password = randomBytes(12).toString('hex')
  chmodSync(daemons.directory, 0o777)
  writeFileSync(file, password)
  // The server refuses to run as root.
  const unprivileged = ['--reuid=postgres', '--regid=postgres', '--clear-groups', '--pdeathsig=KILL']
  const init = ['--no-sync', '--username=analyst', `--pwfile=${file}`, '--auth=scram-sha-256', data]
  await exec('setpriv', [...unprivileged, `${bin}/initdb`, ...init], { cwd: daemons.directory })
  writeFileSync(path.join(data, 'pg_hba.conf'), 'host all all all scram-sha-256\n')
  daemons.start(['setpriv', ...unprivileged, `${bin}/postgres`, '-D', data, '-h', host.address, '-k', ''])
  await daemons.ready(() => exec(`${bin}/pg_isready`, ['--host', host.address, '--port', '5432']))
  return { url: `postgres://${host.address}:5432/postgres`, password, stop: daemons.stop }
}
