// Runs jobs on Kubernetes. A job's Service owns its other objects, so an interrupted call leaves nothing unlisted.
import type { Connection, Job, Submitter } from '../../../contract/submitter.ts'
import { Api, ApiError, ignore, type Stored } from './api.ts'
import { check } from './check.ts'
import { readKubeconfig } from './kubeconfig.ts'
import { chooseResource, tokensByPod, trainingJob } from './kubeflow.ts'
import { headlessService, indexedJob, keys, networkPolicy, ownedBy, Settings, tokenFiles } from './objects.ts'
import { jobOf, mainContainerOf, readReplicas, resourcesOf } from './status.ts'

const selectorOf = (owner: string, job: string) => `${keys.owner}=${owner},${keys.job}=${job}`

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
  const partOf = (job: string) => ({ labelSelector: selectorOf(owner, job) })
  const trainingResourcesOf = async (job: string) => resourcesOf(await api.list('services', partOf(job)))

  return {
    check: (progress) => check(api, settings, helper, progress),

    submit: (job) => submit(api, settings, connection, job),

    async observe() {
      const services = await api.list('services', { labelSelector: ours })
      const { replicas, pods } = await readReplicas(api, ours, resourcesOf(services))
      const byJob = Map.groupBy(replicas, ({ job }) => job)
      const names = new Set([...services.map(jobOf), ...pods.map(jobOf), ...byJob.keys()])
      return [...names].map((name) => ({ name, replicas: byJob.get(name) ?? [] }))
    },

    async logs({ job, role, index }) {
      const { podOf } = await readReplicas(api, partOf(job).labelSelector, await trainingResourcesOf(job))
      const pod = [...podOf].find(([one]) => one.role === role && one.index === index)?.[1]
      return pod ? (await api.log(pod, mainContainerOf(pod))) + (await api.log(pod, 'helper')) : ''
    },

    // The metrics API is optional, and has no CPU counter.
    usage: async () => null,

    async stop(job) {
      // The operator would replace the pods. Without the permission, deleting the Service has the same effect.
      for (const resource of await trainingResourcesOf(job))
        await api.delete(resource, job).catch(ignore(403))
      for (const resource of ['jobs', 'pods', 'services'] as const)
        for (const { metadata } of await api.list(resource, partOf(job)))
          await api.delete(resource, metadata.name)
    },
  }
}

async function submit(api: Api, settings: Settings, { owner, helper }: Connection, job: Job) {
  if (!settings.default_image && job.roles.some(({ image }) => !image)) {
    const message = 'No image specified, and the compute cluster has no default_image. Use --image.'
    throw Object.assign(new Error(message), { permanent: true })
  }
  const choice = await chooseResource(api, settings, job)
  const service =
    (await api.create('services', headlessService(owner, job, choice.resource)).catch(ignore(409))) ??
    (await api.list('services', { labelSelector: selectorOf(owner, job.name) }))[0]
  if (!service) throw new Error(`Service ${job.name} exists, but does not belong to this cluster.`)
  // The Service has the choice of the first call, so that a repeated call cannot add the other kind of pods.
  const [resource] = resourcesOf([service])
  const notes = [...(!resource && choice.note ? [choice.note] : []), ...(await isolate(api, service))]
  const stringData = { ...helper.files, ...(resource ? tokensByPod(resource, job) : tokenFiles(job)) }
  await api
    .create('secrets', { metadata: ownedBy('Service', service), immutable: true, stringData })
    .catch(ignore(409))
  if (resource) await api.create(resource, trainingJob(resource, settings, job, service)).catch(ignore(409))
  else
    for (const role of job.roles)
      await api.create('jobs', indexedJob(settings, job, role, service)).catch(ignore(409))
  return { notes }
}

/** Creates the NetworkPolicy. Returns a warning if that is forbidden. */
async function isolate(api: Api, service: Stored): Promise<string[]> {
  try {
    await api.create('networkpolicies', networkPolicy(service)).catch(ignore(409))
    return []
  } catch (error) {
    if (!(error instanceof ApiError && error.status === 403)) throw error
    return [
      `Warning: This job has no NetworkPolicy, so other pods can reach its ports. An admin can run \`submarine cluster compute check\`. ${error.message}`,
    ]
  }
}
