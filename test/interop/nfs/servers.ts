import { type ChildProcess, spawn } from 'node:child_process'
import { chown, mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { Host } from '../../docker/lan.ts'

export const metadata = '169.254.169.254'

const exports = {
  secure: 'PrivilegedPort = true; Squash = root_squash;',
  unsquashed: 'PrivilegedPort = true; Squash = no_root_squash;',
  insecure: 'PrivilegedPort = false; Squash = root_squash;',
}

/** A metadata service that also answers on the DNS port, and a server on port 8000 that redirects to it. */
const cloud = `
http.createServer((_, response) => response.end('credentials')).listen(80)
http.createServer(({ url }, response) => response.writeHead(302, { location: 'http://${metadata}' + url }).end()).listen(8000)
const echo = dgram.createSocket('udp4', (data, { port, address }) => echo.send(data, port, address)).bind(53, '${metadata}')`

/** Starts nfs-ganesha and the other servers on a host. Each export has a file that only UID 4242 can access. */
export async function startServers(host: Host, directory: string): Promise<ChildProcess[]> {
  const at = (...names: string[]) => path.join(directory, ...names)
  const config = [
    'NFS_CORE_PARAM { Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; }',
    `NFSV4 { Graceless = true; RecoveryRoot = "${directory}"; }`,
    'NFS_KRB5 { Active_krb5 = false; }',
  ]
  for (const [index, [name, options]] of Object.entries(exports).entries()) {
    await mkdir(at(name))
    await writeFile(at(name, 'private'), 'original', { mode: 0o600 })
    await chown(at(name, 'private'), 4242, 4242)
    config.push(`EXPORT { Export_Id = ${index + 1}; Path = "${at(name)}"; Pseudo = /${name}; ${options}
      Access_Type = RW; SecType = sys; FSAL { Name = VFS; } }`)
  }
  await writeFile(at('ganesha.conf'), `${config.join('\n')}\n`)
  return [
    ['ganesha.nfsd', '-F', '-f', at('ganesha.conf'), '-L', at('ganesha.log'), '-p', at('ganesha.pid')],
    [process.execPath, '-e', cloud],
  ].map((line) => {
    const [program = '', ...args] = host.command(['setpriv', '--pdeathsig', 'KILL', ...line])
    return spawn(program, args, { stdio: 'inherit' })
  })
}
