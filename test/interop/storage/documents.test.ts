// Runs the example specs from Apache Submarine's design. Only resources and the git server's address are
// changed.
import { execFileSync } from 'node:child_process'
import { createReadStream, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { openRemote } from '../../../agent/external-storage/open.ts'
import type { Remote } from '../../../agent/external-storage/remote.ts'
import { condaEnvironment } from '../../setup/conda.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { Hosts } from '../training/hosts.ts'
import { GitServer, gitToken } from './git-server.ts'
import { startS3 } from './servers.ts'
import { User } from './users.ts'

const read = (file: string) => readFileSync(path.join(import.meta.dirname, file), 'utf8')

/** Reads the slope from S3, runs `training`, and writes its result to S3. */
const program = (training: string) => `
import sys, boto3
_, _, iterations, source, target = sys.argv
s3, located = boto3.client("s3"), lambda word: dict(zip(["Bucket", "Key"], word.split("s3://")[1].split("/")))
slope = float(s3.get_object(**located(source))["Body"].read())
${training}
s3.put_object(**located(target), Body=result.encode())
`
const byHand = `
weight = 0
for _ in range(int(iterations)):
    weight -= 0.4 * 2 * (weight - slope)
result = f"{weight:.2f}"`
const withTensorFlow = `${read('../distributed/project/parameter_server.py').replace('3 * x', 'slope * x')}
    result = f"{session.run(weight):.2f} on {weight.device}"`

describe(
  "Apache Submarine's example specs",
  { ...allOf(needs.engine, commands('micromamba', 'git', 'sshd')), timeout: 300_000 },
  () => {
    const root = mkdtempSync('/tmp/git-')
    let hosts: Hosts
    let git: GitServer
    let s3: Awaited<ReturnType<typeof startS3>>
    let bucket: Remote
    let ana: User
    let conda: string | undefined

    beforeAll(async () => {
      conda = condaEnvironment('tensorflow-cpu=2.19.1', 'boto3')
      const agentEnv = async (address: string) => ({
        NODE_EXTRA_CA_CERTS: (git = await GitServer.start(root, address)).ca,
      })
      hosts = await Hosts.start(2, { agentEnv })
      s3 = await startS3(hosts.machine('gpu-2').host)
      bucket = await openRemote({ id: 's3', type: 's3', url: s3.url, credentials: s3.credentials })
      await bucket.write('bucket/input', Readable.from([Buffer.from('5')]))
      await hosts.cli(
        ['admin', 'policy', 'set', '-'],
        JSON.stringify({ mounts: [{ path: conda, for: ['*'] }] }),
      )
      await hosts.cli(['admin', 'policy', 'allow', 'host-network', '*'])
      ana = await User.member(hosts, 'ana')
      for (const name of ['env', 'cpu', 'gpu'])
        await ana.ok(['environment', 'set', `team-default-ml-${name}`, '--image', 'submarine-demo:latest'])
      await ana.ok(['secret', 'set', 'git', '--url', git.https, '--value-stdin'], gitToken)
      await ana.ok(['storage', 'set', 's3', '--type', 's3', '--url', s3.url])
      const { access_key, secret_key } = s3.credentials
      await ana.ok(['storage', 'login', 's3', '--user', access_key, '--password-stdin'], secret_key)
    }, 1_800_000)
    afterAll(async () => {
      git?.stop()
      await s3?.stop()
      await hosts?.stop()
      rmSync(root, { recursive: true, force: true })
    })

    /** Runs a document to its end, and returns what it wrote to S3. A mount stands in for an image of 2 GB. */
    async function run(name: string): Promise<string> {
      const document = read(`documents/${name}`)
        .replaceAll(/mem=20gb, vcore=3, gpu=\d/g, 'mem=1gb, vcore=1, gpu=0')
        .replace('https://foo.com', git.https)
      const file = path.join(root, name)
      writeFileSync(file, `${document}  mounts: [${conda}]\n  env: { PATH: "${conda}/bin:/usr/bin:/bin" }\n`)
      await ana.ok(['experiment', 'submit', '-f', file, '--wait'])
      return text((await bucket.read('bucket/output')).body)
    }

    it('runs the example job script.yaml, whose code is an archive on S3', async () => {
      mkdirSync(path.join(root, 'training-job'))
      writeFileSync(path.join(root, 'training-job/training.py'), program(byHand))
      execFileSync('tar', ['-czf', 'job.tar.gz', 'training-job'], { cwd: root })
      await bucket.write('bucket/training-job.tar.gz', createReadStream(path.join(root, 'job.tar.gz')))
      expect(await run('script.yaml')).toBe('5.00')
    })

    it('runs the example job distributed-tf.yaml, whose code is in git', async () => {
      git.commit('training-job.git', { 'training.py': program(withTensorFlow) })
      expect(await run('distributed-tf.yaml')).toBe('5.00 on /job:ps/task:0')
    })
  },
)
