// Real storage servers. Each runs in the network namespace of a host and listens on that host's address.
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { S3 } from '@aws-sdk/client-s3'
import { BlobServiceClient, ContainerSASPermissions, StorageSharedKeyCredential } from '@azure/storage-blob'
import { guardedAgent } from '../../../agent/external-storage/network.ts'
import type { Host } from '../../docker/lan.ts'
import { condaEnvironment } from '../../setup/conda.ts'
import { Daemons, exec, installed } from './daemons.ts'

export { startHdfs } from './hdfs.ts'

/**
 * Starts SeaweedFS with the buckets `data`, `private` and `public`. `credentials` may do everything, `reader` may only
 * read `data`, and anonymous users may read `public`. `secureUrl` is the same server with a certificate from `ca`.
 */
export async function startS3(host: Host) {
  const prefix = condaEnvironment('seaweedfs=4.18')
  if (!prefix) throw new Error('Could not install SeaweedFS.')
  const daemons = new Daemons(host)
  const keys = (access_key: string) => ({ access_key, secret_key: randomBytes(20).toString('hex') })
  const credentials = keys('WRITERKEY')
  const reader = keys('READERKEY')
  const identity = ({ access_key, secret_key }: typeof reader, actions: string[]) => ({
    name: access_key,
    credentials: [{ accessKey: access_key, secretKey: secret_key }],
    actions,
  })
  const identities = [
    identity(credentials, ['Admin', 'Read', 'Write', 'List', 'Tagging']),
    identity(reader, ['Read:data', 'List:data']),
    { name: 'anonymous', actions: ['Read:public', 'List:public'] },
  ]
  await writeFile(path.join(daemons.directory, 's3.json'), JSON.stringify({ identities }))
  const ca = await daemons.certify()
  const options = `-dir=. -ip=${host.address} -s3.config=s3.json -s3.port.https=8443 -s3.key.file=key.pem
    -s3.cert.file=cert.pem -master.telemetry=false -webdav=false -admin.ui=false -s3.port.iceberg=0`
  // SeaweedFS creates sockets with fixed names in /tmp, so it gets its own directory there.
  // The program is opened first, because it may be in /tmp itself.
  const script = 'exec 3<"$0" && mount --bind . /tmp && cd /tmp && exec /proc/self/fd/3 "$@"'
  const privateTmp = ['unshare', '--mount', 'sh', '-c', script]
  daemons.start([...privateTmp, path.join(prefix, 'bin/weed'), 'mini', ...options.split(/\s+/)])
  const url = `http://${host.address}:8333`
  const client = new S3({
    endpoint: url,
    region: 'us-east-1',
    forcePathStyle: true,
    credentials: { accessKeyId: credentials.access_key, secretAccessKey: credentials.secret_key },
  })
  for (const Bucket of ['data', 'private', 'public', 'bucket'])
    await daemons.ready(() => client.createBucket({ Bucket }))
  client.destroy()
  return { url, secureUrl: `https://${host.address}:8443`, ca, credentials, reader, stop: daemons.stop }
}

/**
 * Starts Azurite with the account `lab` and the container `data`. `reader` is a SAS token that may only read `data`.
 * With `tls`, the server has a certificate from `ca`.
 */
export async function startAzurite(host: Host, { tls = false } = {}) {
  const version = 'azurite@3.35.0'
  const prefix = await installed(version, (directory) =>
    exec('npm', ['install', '--prefix', directory, '--ignore-scripts', '--no-audit', '--no-fund', version]),
  )
  const daemons = new Daemons(host)
  const account_key = randomBytes(32).toString('base64')
  const ca = tls ? await daemons.certify() : undefined
  daemons.start([
    ...['env', `AZURITE_ACCOUNTS=lab:${account_key}`],
    ...[process.execPath, path.join(prefix, 'node_modules/.bin/azurite-blob')],
    ...['--blobHost', host.address, '--disableTelemetry', '--skipApiVersionCheck'],
    ...(tls ? ['--cert', 'cert.pem', '--key', 'key.pem'] : []),
  ])
  const url = `${tls ? 'https' : 'http'}://${host.address}:10000/lab`
  const options = { agent: guardedAgent(url, ca), retryOptions: { maxTries: 1 } }
  const service = new BlobServiceClient(url, new StorageSharedKeyCredential('lab', account_key), options)
  const container = service.getContainerClient('data')
  await daemons.ready(() => container.create())
  const signed = await container.generateSasUrl({
    permissions: ContainerSASPermissions.parse('rl'),
    expiresOn: new Date(Date.now() + 86_400_000),
  })
  const reader = { sas_token: new URL(signed).search.slice(1) }
  return { url, ca, credentials: { account_key }, reader, stop: daemons.stop }
}
