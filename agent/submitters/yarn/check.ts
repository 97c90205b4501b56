import { setTimeout as sleep } from 'node:timers/promises'
import type { Finding } from '../../../contract/submitter.ts'
import { type Jobs, noGpus } from './jobs.ts'

const probeSeconds = 180

type Result = [status: Finding['status'], detail: string]

/** The agent must not delete a running check's job as an orphan, but must delete that of a crashed check. */
export const isRecentProbe = (job: string) => Date.now() - Number(/^check-(\d+)$/.exec(job)?.[1]) < 600_000

export async function check(jobs: Jobs, progress?: (step: string) => void): Promise<Finding[]> {
  const findings: Finding[] = []
  const test = async (name: string, run: () => Promise<Result>, hint = '') => {
    const [status, detail] = await run().catch((error: Error): Result => [
      'failed',
      `${error.message} ${hint}`.trim(),
    ])
    findings.push({ name, status, detail })
  }

  await test('ResourceManager', async () => {
    const { activeNodes } = await jobs.capacity()
    return [activeNodes ? 'ok' : 'failed', `Active NodeManagers: ${activeNodes}.`]
  })
  const mkdir = () => jobs.staging.mkdir().then((): Result => ['ok', 'The directory ~/.submarine is ready.'])
  await test('HDFS', mkdir, 'Jobs need WebHDFS, and a home directory that the Hadoop user owns.')
  if (findings.some(({ status }) => status === 'failed')) return findings
  await test('GPUs', async () => {
    const { gpus } = await jobs.capacity()
    return gpus ? ['ok', `GPUs: ${gpus}.`] : ['warning', noGpus]
  })
  progress?.('Running a test job')
  await test('Test job', () => probe(jobs))
  return findings
}

async function probe(jobs: Jobs): Promise<Result> {
  const name = `check-${Date.now()}`
  const deadline = performance.now() + probeSeconds * 1000
  const role = { name: 'probe', image: null, cpu: 1, memory: 0, gpus: 0, directories: [], tokens: [''] }
  try {
    await jobs.submit({ name, workload: 'check', user: { name: 'an admin', uid: 0 }, roles: [role] }, true)
    for (; ; await sleep(1000)) {
      const [status] = await jobs.statuses(name)
      if (status?.exitCode === 0) return ['ok', 'A container started and reached an agent.']
      if (status?.state === 'ended')
        return ['failed', (await jobs.logs(status).catch(() => '')) || (status.detail ?? '')]
      if (performance.now() > deadline)
        return ['warning', `The test job did not finish in ${probeSeconds} seconds. ${status?.detail ?? ''}`]
    }
  } finally {
    await jobs.stop(name)
  }
}
