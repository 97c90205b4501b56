import { execFileSync, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { ProblemError } from '../../../contract/index.ts'
import { commands } from '../../../test/setup/needs.ts'
import { serve, type Served } from '../../http/testing/served.ts'
import { admin } from '../testing/world.ts'

let cwd: string
const read = (name: string) => readFileSync(path.join(cwd, name), 'utf8')
const pemOf = (names: readonly string[]) => names.map((name) => read(`${name}.pem`)).join('')
let served: Served

function issue(name: string, by: string | undefined, ...extensions: string[]) {
  const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}.pem`
  const signer = by ? ['-CA', `${by}.pem`, '-CAkey', `${by}.key`] : []
  const added = extensions.flatMap((one) => ['-addext', one])
  execFileSync('openssl', [...request.split(' '), ...signer, ...added], { cwd, stdio: 'ignore' })
}

/** Returns the reason why the chain is refused, or undefined. */
function install(chain: readonly string[]) {
  const tls = { certificate: pemOf(chain), key: read(`${chain[0]}.key`) }
  return served.services.publicAccess.update(admin, { tls }).then(
    () => undefined,
    (error: ProblemError) => JSON.stringify(error),
  )
}

describe('certificate chains', commands('openssl'), () => {
  beforeAll(async () => {
    cwd = mkdtempSync(path.join(tmpdir(), 'chain-'))
    const server = ['subjectAltName=DNS:ml.example.org', 'basicConstraints=CA:FALSE']
    issue('root', undefined)
    issue('upper', 'root')
    issue('lower', 'upper')
    issue('site', 'lower', ...server)
    issue('self-signed', undefined, ...server)
    served = await serve()
  })
  afterAll(async () => {
    await served.close()
    rmSync(cwd, { recursive: true })
  })

  it.each([
    ['site', 'CN=lower'],
    ['site lower', 'CN=upper'],
    ['site upper', 'CN=lower'],
    ['site root', 'CN=lower'],
    ['site lower upper', undefined],
    ['site upper lower', undefined],
  ])('accepts the chain "%s" of a trusted CA only if OpenSSL does', async (names, missing) => {
    const before = getCACertificates('default')
    onTestFinished(() => setDefaultCACertificates(before))
    setDefaultCACertificates([...before, read('root.pem')])
    writeFileSync(path.join(cwd, 'chain.pem'), pemOf(names.split(' ')))
    const { status } = spawnSync(
      'openssl',
      'verify -CAfile root.pem -untrusted chain.pem site.pem'.split(' '),
      { cwd },
    )
    expect(status === 0).toBe(!missing)
    expect(await install(names.split(' '))).toEqual(
      missing && expect.stringMatching(`${missing}.*fullchain.pem`),
    )
  })

  it("accepts a private CA's chain with its root, and a self-signed certificate", async () => {
    expect(await install(['site', 'lower', 'upper'])).toMatch(/CN=root.*append its root/)
    expect(await install(['site', 'lower', 'upper', 'root'])).toBeUndefined()
    expect(await install(['self-signed'])).toBeUndefined()
  })
})
