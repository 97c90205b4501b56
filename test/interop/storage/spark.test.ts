// Real PySpark, in local mode and with executors on two hosts.
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../../cli/testing/run-cli.ts'
import type { Artifact, Experiment } from '../../../contract/index.ts'
import { condaEnvironment } from '../../setup/conda.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { Hosts } from '../training/hosts.ts'

const prefix = needs.engine.skip ? undefined : condaEnvironment('pyspark=4.1.2', 'openjdk=17', 'python=3.12')

const job = `
import socket
from pyspark.sql import SparkSession
from squares import square

spark = SparkSession.builder.getOrCreate()
context = spark.sparkContext
print("master", context.master, "authenticate", context.getConf().get("spark.authenticate"))
print("sum", context.parallelize(range(100), 4).map(lambda n: (n % 2, square(n))).reduceByKey(int.__add__).values().sum())
if context.master.startswith("local"):
    spark.range(10).write.parquet("/output/numbers")
else:
    # A barrier stage runs all its tasks at once, so it needs both executors.
    print("hosts", *sorted(context.parallelize(range(2), 2).barrier().mapPartitions(lambda _: [socket.gethostname()]).collect()))
`

const requirements = allOf(needs.engine, outside(!!prefix, 'micromamba and conda-forge'))

describe('Spark', { ...requirements, timeout: 300_000 }, () => {
  let hosts: Hosts
  let project: string

  beforeAll(async () => {
    hosts = await Hosts.start(2, { share: ['4', '6Gi'], loopbackNames: true })
    await hosts.cli(
      ['admin', 'policy', 'set', '-'],
      JSON.stringify({ mounts: [{ path: prefix, for: ['*'] }] }),
    )
    project = path.join(hosts.directory, 'etl')
    await mkdir(project)
    await writeFile(path.join(project, 'etl.py'), job)
    await writeFile(path.join(project, 'squares.py'), 'def square(n):\n    return n * n\n')
  }, 300_000)
  afterAll(() => hosts?.stop())

  async function run(name: string, ...words: string[]): Promise<string> {
    const variables = [`PATH=${prefix}/bin:/usr/bin:/bin`, `JAVA_HOME=${prefix}/lib/jvm`]
    const options = ['--name', name, '--cpu', '1', '--memory', '1536Mi', '--mount', `${prefix}`]
    const args = ['run', ...options, ...variables.flatMap((one) => ['--env', one]), ...words]
    const { code, stdout, stderr } = await runCli(args, { env: hosts.env, cwd: project })
    expect(code, stdout + stderr).toBe(0)
    return stdout
  }

  it('runs a Spark script in local mode, and saves its Parquet files', async () => {
    const output = await run('local', '--type', 'spark', '--', 'etl.py')
    expect(output).toContain('master local[1]')
    expect(output).toContain('sum 328350')
    const { items } = await hosts.json<{ items: Artifact[] }>('experiment', 'files', 'local')
    expect(items.some((file) => /numbers\/part-.*\.parquet$/.test(file.path))).toBe(true)
  })

  it('runs a Spark shuffle on two hosts, and stops the executors when the driver ends', async () => {
    const output = await run('cluster', '--nodes', '2', '--', 'spark-submit', 'etl.py')
    expect(output).toMatch(/master spark:\S+ authenticate true/)
    expect(output).toContain('sum 328350')
    expect(output).toContain('hosts executor-0 executor-1')
    const { state, tasks } = await hosts.json<Experiment>('experiment', 'get', 'cluster')
    expect(state).toBe('Succeeded')
    expect(new Set(tasks.filter(({ role }) => role === 'executor').map(({ node }) => node)).size).toBe(2)
  })
})
