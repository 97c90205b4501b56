import pMap from 'p-map'
import type { Connection, Submitter } from '../../../contract/submitter.ts'
import { check, isRecentProbe } from './check.ts'
import { Jobs } from './jobs.ts'

export default function yarnSubmitter(connection: Connection): Submitter {
  const jobs = new Jobs(connection)
  return {
    check: (progress) => check(jobs, progress),
    submit: (job) => jobs.submit(job),
    async observe() {
      const names = (await jobs.staging.jobs()).filter((name) => !isRecentProbe(name))
      return pMap(names, (name) => jobs.observe(name), { concurrency: 8 })
    },
    logs: (replica) => jobs.logs(replica),
    // YARN reports what it allocated, not what was used.
    usage: async () => null,
    stop: (job) => jobs.stop(job),
  }
}
