// Runs jobs on Kubernetes. A job's Service owns its Secret and Jobs, so an interrupted call leaves nothing unlisted.
import type { Connection, Submitter } from '../interface.ts'
import { Api, ignore } from './api.ts'
import { check } from './check.ts'
import { readKubeconfig } from './kubeconfig.ts'
import { headlessService, indexedJob, keys, ownedBy, Settings, tokenFiles } from './objects.ts'
import { jobOf, readReplicas } from './status.ts'

export default function kubernetes(connection: Connection): Submitter {
  const { owner, helper, credentials, trustsCredentials } = connection
  const { data: settings, error } = Settings.safeParse(connection.settings)
  if (error)
    throw new Error(
      `${error.issues[0]?.message}. The settings are: ${Object.keys(Settings.shape).join(', ')}.`,
    )
  if (!credentials['kubeconfig']) throw new Error('No kubeconfig specified. Use --kubeconfig.')
  const access = readKubeconfig(credentials['kubeconfig'], settings.context, trustsCredentials)
  const namespace = settings.namespace || access.namespace || 'default'
  if (!/^[a-z0-9-]{1,63}$/.test(namespace))
    throw new Error(`Invalid namespace "${namespace}". Use lower-case letters, digits and hyphens.`)
  const api = new Api(access, namespace)
  const ours = `${keys.owner}=${owner}`
  const partOf = (job: string) => ({ labelSelector: `${ours},${keys.job}=${job}` })

  return {
    check: (progress) => check(api, settings, helper, progress),

    async submit(job) {
      if (!settings.default_image && job.roles.some(({ image }) => !image)) {
        const message = 'No image specified, and the compute cluster has no default_image. Use --image.'
        throw Object.assign(new Error(message), { permanent: true })
      }
      const service =
        (await api.create('services', headlessService(owner, job)).catch(ignore(409))) ??
        (await api.list('services', partOf(job.name)))[0]
      if (!service) throw new Error(`Service ${job.name} exists, but does not belong to this cluster.`)
      const stringData = { ...helper.files, ...tokenFiles(job) }
      await api
        .create('secrets', { metadata: ownedBy('Service', service), immutable: true, stringData })
        .catch(ignore(409))
      for (const role of job.roles)
        await api.create('jobs', indexedJob(settings, job, role, service)).catch(ignore(409))
    },

    async observe() {
      const services = await api.list('services', { labelSelector: ours })
      const { replicas, pods } = await readReplicas(api, ours)
      const byJob = Map.groupBy(replicas, ({ job }) => job)
      const names = new Set([...services.map(jobOf), ...pods.map(jobOf), ...byJob.keys()])
      return [...names].map((name) => ({ name, replicas: byJob.get(name) ?? [] }))
    },

    async logs({ job, role, index }) {
      const pod = (await api.list('pods', partOf(job))).find(
        ({ metadata }) =>
          metadata.annotations?.[keys.role] === role && metadata.labels?.[keys.index] === `${index}`,
      )
      return pod ? (await api.log(pod, 'main')) + (await api.log(pod, 'helper')) : ''
    },

    // The metrics API is optional, and has no CPU counter.
    usage: async () => null,

    async stop(job) {
      for (const resource of ['jobs', 'pods', 'services'] as const)
        for (const { metadata } of await api.list(resource, partOf(job)))
          await api.delete(resource, metadata.name)
    },
  }
}
