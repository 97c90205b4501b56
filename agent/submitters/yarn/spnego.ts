import { execFile } from 'node:child_process'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { realmOf } from '../../../contract/index.ts'
import { kerberosConfig } from '../../node/inputs/secrets/kerberos/config.ts'
import { getTicket } from '../../node/inputs/secrets/kerberos/kinit.ts'
import type { Connection } from '../../../contract/submitter.ts'

/** Logs in to a Hadoop server by SPNEGO (RFC 4559) with the host's kinit and curl, and returns its login cookie. */
export async function negotiate(url: URL, { settings, credentials, kerberos }: Connection): Promise<string> {
  const { principal = '', ca } = settings
  const realm = realmOf(principal)
  if (!kerberos?.realms.some((one) => one.realm === realm))
    throw new Error(
      `Kerberos realm ${realm} is not configured. Add it with \`submarine admin kerberos set\`.`,
    )
  await using scratch = await mkdtempDisposable('/dev/shm/submarine-spnego-')
  const cwd = `${scratch.path}/kinit`
  const keytab = Buffer.from(credentials['keytab'] ?? '', 'base64')
  const config = kerberosConfig(kerberos, realm)
  const ticket = await getTicket({ principal, keytab, config, folder: cwd, uid: process.getuid?.() ?? 0 })
  if (ca) await writeFile(`${cwd}/ca.pem`, ca)
  const options =
    '--disable --silent --show-error --globoff --max-time 20 --negotiate --user : -o /dev/null -D -'
  const env = { PATH: process.env['PATH'], KRB5_CONFIG: 'krb5.conf', KRB5CCNAME: ticket.file }
  const args = [...options.split(' '), ...(ca ? ['--cacert', 'ca.pem'] : []), url.href]
  const { stdout } = await promisify(execFile)('curl', args, { cwd, env }).catch(
    (error: { stderr?: string }) => {
      throw new Error(
        `Kerberos login to ${url.host} failed. ${error.stderr || 'Install curl on every node.'}`,
      )
    },
  )
  const cookie = /^set-cookie: *(hadoop\.auth="?u=[^;\r\n]+)/im.exec(stdout)?.[1]
  if (cookie) return cookie
  throw new Error(
    `${url.host} did not accept the Kerberos login of ${principal}. Check that the server's principal is HTTP/${url.hostname}.`,
  )
}
