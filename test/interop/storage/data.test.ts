// Storages, datasets and SQL against real servers, with the vendors' own clients in the tasks.
import { execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { Readable } from 'node:stream'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { openDuckDb } from '../../../agent/sandbox/program/duckdb.ts'
import { openRemote } from '../../../agent/external-storage/open.ts'
import type { Experiment } from '../../../contract/index.ts'
import type { Dataset, DatasetFiles, TablePreview } from '../../../contract/kinds/dataset.ts'
import { condaEnvironment } from '../../setup/conda.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { Hosts } from '../training/hosts.ts'
import { hadoopJars } from './hdfs.ts'
import { startPostgres } from './postgres.ts'
import { startAzurite, startHdfs, startS3 } from './servers.ts'
import { sh, User } from './users.ts'

describe('storages and datasets', allOf(needs.engine, commands('micromamba', 'java', 'mvn')), () => {
  let hosts: Hosts
  let [admin, ana, bob] = [] as unknown as [User, User, User]
  let s3: Awaited<ReturnType<typeof startS3>>
  let azure: Awaited<ReturnType<typeof startAzurite>>
  let hdfs: Awaited<ReturnType<typeof startHdfs>>
  let postgres: Awaited<ReturnType<typeof startPostgres>>
  let clients: string[]
  const share = mkdtempSync('/tmp/share-')
  const at = (name: string) => path.join(share, name)
  const roots = {
    s3: 's3://data',
    hdfs: 'hdfs:///data',
    azure: 'abfs://data@lab.dfs.core.windows.net',
    nfs: 'nfs://nfs/data',
  }

  async function put(type: keyof typeof roots, key: string, content: string | Buffer) {
    const server = { s3, azure, hdfs, nfs: { url: share, credentials: {} } }[type]
    await (
      await openRemote({ id: type, type, url: server.url, credentials: server.credentials })
    ).write(`data/${key}`, Readable.from([Buffer.from(content)]))
  }
  const python = (script: string, ...options: string[]) =>
    sh(`$CONDA/bin/python -c '${script}'`, ...clients, ...options)
  const loginS3 = (user: User, keys: typeof s3.reader) =>
    user.ok(['storage', 'login', 'admin/s3', '--user', keys.access_key, '--password-stdin'], keys.secret_key)

  beforeAll(async () => {
    const conda = condaEnvironment('python=3.12', 'boto3', 'azure-storage-blob', 'psycopg', 'openjdk=17')
    const jars = await hadoopJars()
    hosts = await Hosts.start(2)
    const { host } = hosts.machine('gpu-2')
    s3 = await startS3(host)
    azure = await startAzurite(host)
    hdfs = await startHdfs(host)
    postgres = await startPostgres(host)
    admin = new User(hosts.env)
    ana = await User.member(hosts, 'ana')
    // This node is a learner, so it has no cluster key to decrypt credentials with.
    bob = await User.member(hosts, 'bob', 'gpu-2')
    chmodSync(share, 0o755)
    const mounts = [conda, jars].map((path) => ({ path, for: ['*'] }))
    await admin.ok(
      ['admin', 'policy', 'set', '-'],
      JSON.stringify({ mounts: [...mounts, { path: share, read_only: false, for: ['user:ana'] }] }),
    )
    clients = ['--mount', `${conda}:${conda}`, '--mount', `${jars}:/jars`, '--env', `CONDA=${conda}`]
    writeFileSync(at('ca.pem'), s3.ca)
    const storages = {
      s3: [s3.secureUrl, '--ca', at('ca.pem')],
      hdfs: [hdfs.url],
      azure: [azure.url],
      nfs: [share],
      postgres: [postgres.url],
    }
    for (const [type, options] of Object.entries(storages)) {
      await admin.ok(['storage', 'set', type, '--type', type, '--url', ...options])
      await admin.ok(['storage', 'share', type, '--visibility', 'everyone'])
    }
    writeFileSync(at('hello.txt'), 'hello\n')
    execFileSync('tar', ['-czf', 'job.tar.gz', 'hello.txt'], { cwd: share })
    const rows = `SELECT range AS id, 'row ' || range AS label FROM range(1000)`
    await (
      await openDuckDb({ threads: 1, memory: 2 ** 28, scratch: share })
    ).run(`COPY (${rows}) TO '${at('rows.parquet')}'`)
    for (const type of Object.keys(roots) as (keyof typeof roots)[]) {
      await put(type, 'job.tar.gz', readFileSync(at('job.tar.gz')))
      await put(type, 'set/part/rows.parquet', readFileSync(at('rows.parquet')))
      await put(type, 'set/notes.txt', 'first\n')
    }
  }, 1_800_000)
  afterAll(async () => {
    for (const started of [s3, azure, hdfs, postgres, hosts]) await started?.stop()
    rmSync(share, { recursive: true })
  })

  it("verifies a user's credentials for external storage when they are added, and never prints them", async () => {
    const refused = await ana.fails(
      ['storage', 'login', 'admin/s3', '--user', s3.credentials.access_key, '--password-stdin'],
      'not-the-secret',
    )
    expect(refused).toMatch(/SignatureDoesNotMatch[^]*submarine storage login admin\/s3/)
    expect(refused).not.toContain('not-the-secret')
    expect(
      await ana.fails(
        ['storage', 'login', 'admin/postgres', '--user', 'analyst', '--password-stdin'],
        'wrong',
      ),
    ).toContain('password authentication failed')
    expect(await ana.json('secret', 'list')).toMatchObject({ items: [] })
    await loginS3(ana, s3.credentials)
    await ana.ok(['storage', 'login', 'admin/azure', '--password-stdin'], azure.credentials.account_key)
    await ana.ok(['storage', 'login', 'admin/hdfs', '--user', hdfs.credentials.user])
    await ana.ok(
      ['storage', 'login', 'admin/postgres', '--user', 'analyst', '--password-stdin'],
      postgres.password,
    )
    expect(await ana.ok(['storage', 'check', 'admin/s3'])).toBe(
      'Connected with the secret ana/storage.admin.s3.\n',
    )
  })

  it.each(Object.entries(roots))(
    'runs a code archive from %s, and mounts, previews and queries a dataset there',
    async (type, root) => {
      await ana.ok(['dataset', 'set', type, '--url', `${root}/set`])
      const options = [
        '--archive',
        `${root}/job.tar.gz`,
        '--dataset',
        `${type}:/data`,
        '--localize',
        `${root}/set`,
      ]
      const output = await ana.ok(
        sh('cat hello.txt /data/notes.txt set/notes.txt; ! touch /data/new set/new', ...options),
      )
      expect(output).toContain('hello\nfirst\nfirst\n')
      const { items } = await ana.json<DatasetFiles>('dataset', 'files', type)
      expect(items.map(({ path, type }) => `${type} ${path}`).sort()).toEqual([
        'directory part',
        'file notes.txt',
      ])
      const { columns, rows, truncated } = await ana.json<TablePreview>(
        'dataset',
        'preview',
        type,
        'part/rows.parquet',
      )
      expect([columns.map(({ name }) => name), rows[7], rows.length, truncated]).toEqual([
        ['id', 'label'],
        ['7', 'row 7'],
        100,
        true,
      ])
      expect(
        await ana.ok(['dataset', 'sql', '--dataset', type, `SELECT sum(id) AS total FROM "${type}"`]),
      ).toContain('total\n499500\n')
    },
  )

  it('reports a missing bucket, file or storage credential before a job is submitted', async () => {
    expect(await ana.fails(sh('true', '--archive', 's3://nowhere/job.tar.gz'))).toContain(
      'Bucket nowhere not found on storage admin/s3',
    )
    expect(await ana.fails(sh('true', '--archive', 'hdfs:///data/none.tar.gz'))).toContain(
      'File data/none.tar.gz not found',
    )
    expect(await bob.fails(sh('true', '--archive', 's3://data/job.tar.gz'))).toContain(
      'submarine storage login admin/s3',
    )
  })

  it('lets boto3, the Azure SDK and psycopg in a job connect to storage without configuration', async () => {
    const script = `import os, boto3, psycopg
from azure.storage.blob import BlobServiceClient
boto3.client("s3").put_object(Bucket="data", Key="from-task", Body=b"written")
print(boto3.client("s3").get_object(Bucket="data", Key="from-task")["Body"].read())
service = BlobServiceClient.from_connection_string(os.environ["AZURE_STORAGE_CONNECTION_STRING"])
print(service.get_blob_client("data", "set/notes.txt").download_blob().readall())
print(psycopg.connect().execute("SELECT current_user").fetchone())`
    const options = [
      '--name',
      'clients',
      '--env',
      'OUT=s3://data',
      '--storage',
      'admin/azure',
      '--storage',
      'admin/postgres',
    ]
    expect(await ana.ok(python(script, ...options))).toContain("b'written'\nb'first\\n'\n('analyst',)\n")
    expect(await ana.ok(['experiment', 'get', 'clients', '-o', 'json'])).not.toContain(
      s3.credentials.secret_key,
    )
  })

  it('lets a Hadoop client in a job use HDFS as its default file system, by WebHDFS and by RPC', async () => {
    const shell =
      '$CONDA/bin/java -Xmx200m -Djdk.net.hosts.file=/etc/hosts -cp "$HADOOP_CONF_DIR:/jars/*" org.apache.hadoop.fs.FsShell'
    const run = (name: string) =>
      sh(
        `echo ${name} | ${shell} -put - /data/${name} && ${shell} -stat '%u %b' /data/${name}`,
        ...clients,
        '--storage',
        'admin/hdfs',
      )
    expect(await ana.ok(run('web'))).toContain('writer 4\n')
    await admin.ok(['storage', 'set', 'hdfs', '--filesystem', hdfs.filesystem])
    expect(await ana.ok(run('native'))).toContain('writer 7\n')
  })

  it('mounts an NFS storage only for users that the container policy allows', async () => {
    mkdirSync(at('results'))
    chmodSync(at('results'), 0o777)
    await ana.ok(sh(`touch ${at('results/done')}`, '--storage', 'admin/nfs'))
    expect(readdirSync(at('results'))).toEqual(['done'])
    expect(await bob.fails(sh('true', '--storage', 'admin/nfs'))).toContain(
      'does not allow bob to read the host path',
    )
  })

  it('schedules a job on the node that caches its dataset, and refreshes the cache if data changes', async () => {
    await put('s3', 'cached/a.txt', 'old\n')
    await ana.ok(['dataset', 'set', 'cached', '--url', 's3://data/cached'])
    const run = async (...options: string[]) => {
      const { id, nodes } = JSON.parse(
        await ana.ok(sh('cat /datasets/cached/a.txt', '--dataset', 'cached', '-o', 'json', ...options)),
      ) as Experiment
      return [nodes[0]?.name, await ana.ok(['logs', id])]
    }
    const usual = (JSON.parse(await ana.ok(sh('true', '-o', 'json'))) as Experiment).nodes[0]?.name
    const other = usual === 'gpu-1' ? 'gpu-2' : 'gpu-1'
    expect(await run('--constraint', `node = ${other}`)).toEqual([other, 'old\n'])
    await expect
      .poll(async () => (await ana.json<Dataset>('dataset', 'get', 'cached')).cached_on)
      .toEqual([other])
    await put('s3', 'cached/a.txt', 'new\n')
    expect(await run()).toEqual([other, 'new\n'])
  })

  it("reads a shared dataset with the reader's own credentials, also if it is cached", async () => {
    await ana.ok(['dataset', 'share', 'cached', '--with', 'user:bob'])
    const run = sh('cat /datasets/cached/a.txt', '--dataset', 'ana/cached')
    expect(await bob.fails(run)).toMatch(/Failed to mount ana\/cached@1[^]*submarine storage login/)
    expect(await bob.fails(['dataset', 'files', 'ana/cached'])).toContain('submarine storage login')
    await loginS3(bob, s3.reader)
    await bob.ok(['dataset', 'files', 'ana/cached'])
    expect(await bob.ok(run)).toContain('new\n')
  })

  it('queries PostgreSQL, and saves the result as an artifact', async () => {
    const query = `SELECT n, nullif(n, 2) AS gap, 'a,"b"' AS text FROM generate_series(1, 12000) AS n`
    expect(
      await ana.ok(['dataset', 'sql', '--name', 'report', '--storage', 'admin/postgres', query]),
    ).toContain('Saved 12000 rows')
    await ana.ok(['dataset', 'set', 'report', '--from', 'report/result.csv'])
    const { rows } = await ana.json<TablePreview>('dataset', 'preview', 'report')
    expect(rows[1]).toEqual(['2', null, 'a,"b"'])
    expect(
      await ana.fails(['dataset', 'sql', '--storage', 'admin/postgres', 'SELECT * FROM missing']),
    ).toContain('relation "missing" does not exist')
    expect(await bob.fails(['dataset', 'sql', '--storage', 'admin/postgres', 'SELECT 1'])).toContain(
      'no credentials for the database',
    )
  })
})
