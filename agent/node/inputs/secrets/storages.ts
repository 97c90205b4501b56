// Gives the clients in a task the addresses of its storages and its owner's credentials.
import { azureAccount, credentialsFor, readableStorage } from '../../../state/storage/storages.ts'
import { connectionOf, type SecretReader } from '../../../sandbox/sources.ts'
import type { Connection } from '../../../external-storage/remote.ts'
import type { WorkloadRow } from '../../../state/state.ts'

type Values = Record<string, string | undefined>
interface Settings {
  readonly env: Values
  /** Properties for Hadoop's core-site.xml. */
  readonly hadoop?: Values
}

/** `caFile` is where the task finds the storage's CA certificate, if it has one. */
const settingsOf: Record<Connection['type'], (storage: Connection, caFile: string | undefined) => Settings> =
  {
    // https://docs.aws.amazon.com/sdkref/latest/guide/settings-reference.html
    s3: ({ url, region = 'us-east-1', credentials: { access_key, secret_key, session_token } }, caFile) => ({
      env: {
        AWS_ENDPOINT_URL: url,
        S3_ENDPOINT: url,
        AWS_REGION: region,
        AWS_DEFAULT_REGION: region,
        AWS_CA_BUNDLE: caFile,
        AWS_ACCESS_KEY_ID: access_key,
        AWS_SECRET_ACCESS_KEY: secret_key,
        AWS_SESSION_TOKEN: session_token,
        // Older MinIO and Ceph servers reject the checksums that new clients send by default.
        AWS_REQUEST_CHECKSUM_CALCULATION: 'when_required',
        AWS_EC2_METADATA_DISABLED: 'true',
      },
      hadoop: {
        'fs.s3a.endpoint': url,
        'fs.s3a.endpoint.region': region,
        'fs.s3a.path.style.access': 'true',
        'fs.s3.impl': 'org.apache.hadoop.fs.s3a.S3AFileSystem',
      },
    }),
    hdfs: ({ url, filesystem, credentials: { user, delegation_token } }, caFile) => ({
      env: { HADOOP_USER_NAME: user, WEBHDFS_URL: url, WEBHDFS_TOKEN: delegation_token, WEBHDFS_CA: caFile },
      hadoop: { 'fs.defaultFS': filesystem ?? new URL(url).origin.replace(/^http(s?)/, '$1webhdfs') },
    }),
    azure({ url, credentials: { account_key, sas_token } }) {
      const account = azureAccount(url)
      const token = sas_token?.replace(/^\?/, '')
      const access = account_key
        ? `AccountName=${account};AccountKey=${account_key}`
        : token && `SharedAccessSignature=${token}`
      const host = new URL(url).hostname.replace('.blob.', '.dfs.')
      return {
        env: {
          AZURE_STORAGE_CONNECTION_STRING: [`BlobEndpoint=${url}`, access].filter(Boolean).join(';'),
          AZURE_STORAGE_ACCOUNT_NAME: account,
          AZURE_STORAGE_ACCOUNT_KEY: account_key,
          AZURE_STORAGE_SAS_TOKEN: token,
        },
        hadoop: {
          [`fs.azure.account.key.${host}`]: account_key,
          [`fs.azure.account.auth.type.${host}`]: token && 'SAS',
          [`fs.azure.sas.fixed.token.${host}`]: token,
        },
      }
    },
    // https://www.postgresql.org/docs/current/libpq-envars.html
    postgres({ url, credentials: { user, password } }, caFile) {
      const { hostname, port, pathname } = new URL(url)
      return {
        env: {
          PGHOST: hostname.replace(/[[\]]/g, ''),
          PGPORT: port || '5432',
          PGDATABASE: decodeURIComponent(pathname.slice(1)),
          PGUSER: user,
          PGPASSWORD: password,
          PGSSLROOTCERT: caFile,
          PGSSLMODE: caFile && 'verify-full',
        },
      }
    },
    nfs: () => ({ env: {} }),
  }

/**
 * Returns the variables and files for a workload's storages. The task sees the files in `directory`.
 * Throws ProblemError.
 */
export async function storageSettings(
  reader: SecretReader,
  { spec, session }: WorkloadRow,
  directory: string,
) {
  const env: Values = {}
  const hadoop: Values = {}
  const files: Record<string, string> = {}
  for (const { storage } of spec.storages ?? []) {
    const row = readableStorage(reader.state, reader.user, storage)
    const connection = await connectionOf(
      reader,
      row,
      credentialsFor(reader.state, reader.user, row.spec.url, session?.shared),
    )
    const caName = `${connection.type}-ca.pem`
    if (connection.ca) files[caName] = connection.ca
    const settings = settingsOf[connection.type](connection, connection.ca && `${directory}/${caName}`)
    Object.assign(env, settings.env)
    Object.assign(hadoop, settings.hadoop)
  }
  if (defined(hadoop).length) {
    files['core-site.xml'] = coreSite(hadoop)
    env['HADOOP_CONF_DIR'] = directory
  }
  return { env: Object.fromEntries(defined(env)), files }
}

const defined = (values: Values) =>
  Object.entries(values).filter((entry): entry is [string, string] => !!entry[1])

function coreSite(properties: Values): string {
  const escaped = (text: string) => text.replace(/[<>&]/g, (sign) => `&#${sign.charCodeAt(0)};`)
  const lines = defined(properties).map(
    ([name, value]) =>
      `  <property><name>${escaped(name)}</name><value>${escaped(value)}</value></property>\n`,
  )
  return `<configuration>\n${lines.join('')}</configuration>\n`
}
