// The Kubernetes objects of a job.
import { z } from 'zod'
import type { Job, JobRole } from '../../../contract/submitter.ts'
import type { Stored } from './api.ts'

export const Settings = z.strictObject({
  context: z.string().optional(),
  namespace: z.string().optional(),
  default_image: z.string().optional(),
  helper_image: z.string().default('node:26-slim'),
  image_pull_secret: z.string().optional(),
  gpu_resource: z.string().default('nvidia.com/gpu'),
})
export type Settings = z.infer<typeof Settings>

export const keys = {
  owner: 'submarine/owner',
  job: 'submarine/job',
  workload: 'submarine/workload',
  role: 'submarine/role',
  roles: 'submarine/roles',
  /** On a Service: the Kubeflow resource that runs the job, if any. */
  resource: 'submarine/resource',
  container: 'kubectl.kubernetes.io/default-container',
  index: 'batch.kubernetes.io/job-completion-index',
  jobUid: 'batch.kubernetes.io/controller-uid',
}

const helperDirectory = '/.submarine/helper'
const stateDirectory = '/.submarine/state'
const secretsDirectory = '/run/secrets'
const restricted = {
  imagePullPolicy: 'IfNotPresent',
  securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
}

/** Returns metadata with which Kubernetes deletes an object when its owner is gone. */
export function ownedBy(kind: 'Service' | 'Job', { metadata: { name, uid, labels } }: Stored) {
  return {
    name,
    labels,
    ownerReferences: [{ apiVersion: kind === 'Job' ? 'batch/v1' : 'v1', kind, name, uid }],
  }
}

export function headlessService(owner: string, job: Job, resource?: string): object {
  const labels = { [keys.owner]: owner, [keys.job]: job.name, [keys.workload]: job.workload }
  return {
    metadata: { name: job.name, labels, annotations: { [keys.resource]: resource } },
    spec: { clusterIP: 'None', selector: labels, publishNotReadyAddresses: true },
  }
}

/** Lets only a job's own pods connect to its pods. The supervisor needs no rule, because the helper connects to it. */
export function networkPolicy(service: Stored): object {
  const podSelector = { matchLabels: service.metadata.labels }
  return {
    metadata: ownedBy('Service', service),
    spec: { podSelector, policyTypes: ['Ingress'], ingress: [{ from: [{ podSelector }] }] },
  }
}

export function tokenFiles({ roles }: Job): Record<string, string> {
  return Object.fromEntries(
    roles.flatMap(({ tokens }, position) =>
      tokens.map((token, index) => [`token-${position}-${index}`, token]),
    ),
  )
}

export function indexedJob(settings: Settings, job: Job, role: JobRole, service: Stored): object {
  const { name, labels, ownerReferences } = ownedBy('Service', service)
  const position = job.roles.indexOf(role)
  const tokenFile = `token-${position}-$(JOB_COMPLETION_INDEX)`
  const { metadata, spec } = taskTemplate(settings, job, role, { labels, container: 'main', tokenFile })
  // With the index, this is a host name, which has at most 63 characters.
  const suffix = `${role.name.replace(/[^a-z0-9]/g, '').slice(0, 12)}-${position}`
  return {
    metadata: { name: `${name}-${suffix}`, labels, annotations: { [keys.role]: role.name }, ownerReferences },
    spec: {
      completionMode: 'Indexed',
      completions: role.tokens.length,
      parallelism: role.tokens.length,
      // No retries. Unlike backoffLimit, this leaves the other pods running, so that their outputs can be saved.
      backoffLimitPerIndex: 0,
      template: { metadata, spec: { ...spec, subdomain: name } },
    },
  }
}

interface TemplateOptions {
  readonly labels: Stored['metadata']['labels']
  /** The name of the container that runs the command. */
  readonly container: string
  /** A key of the job's Secret. Like `args`, it can use the helper's variables. */
  readonly tokenFile: string
  /** Further arguments of the helper. */
  readonly args?: readonly string[]
}

/** Returns the template of a role's pods. */
export function taskTemplate(settings: Settings, job: Job, role: JobRole, options: TemplateOptions) {
  const { labels, container, tokenFile, args = [] } = options
  const annotations = {
    [keys.container]: container,
    'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false',
  }
  const directories = [...new Set([stateDirectory, secretsDirectory, ...role.directories])]
  const mounts = directories.map((mountPath, index) => ({ name: `directory-${index}`, mountPath }))
  const limits = {
    cpu: `${Math.ceil(role.cpu * 1000)}m`,
    memory: role.memory,
    ...(role.gpus > 0 && { [settings.gpu_resource]: role.gpus }),
  }
  const main = {
    ...restricted,
    name: container,
    image: role.image ?? settings.default_image,
    command: ['sh', `${helperDirectory}/run.sh`, stateDirectory],
    // CUDA images ask NVIDIA's runtime for all GPUs of the node.
    env: role.gpus > 0 ? [] : [{ name: 'NVIDIA_VISIBLE_DEVICES', value: 'void' }],
    resources: { requests: limits, limits },
    volumeMounts: [
      ...mounts,
      { name: 'helper', mountPath: helperDirectory },
      { name: 'shm', mountPath: '/dev/shm' },
    ],
  }
  const paths = ['--token-file', `${helperDirectory}/${tokenFile}`, '--state', stateDirectory]
  const pod = helperPod(
    settings,
    job.name,
    job.user.uid,
    [...paths, '--secrets', secretsDirectory, ...args],
    mounts,
  )
  return {
    metadata: { labels, annotations },
    spec: {
      ...pod,
      shareProcessNamespace: true,
      tolerations: role.gpus > 0 ? [{ key: settings.gpu_resource, operator: 'Exists' }] : [],
      containers: [main, ...pod.containers],
      volumes: [
        ...pod.volumes,
        { name: 'shm', emptyDir: { medium: 'Memory', sizeLimit: Math.floor(role.memory / 2) } },
        ...mounts.map(({ name, mountPath }) => ({
          name,
          emptyDir: mountPath === secretsDirectory ? { medium: 'Memory' } : {},
        })),
      ],
    },
  }
}

/** Returns the spec of a pod that runs the helper from a Secret, and meets the `restricted` Pod Security Standard. */
export function helperPod(
  settings: Settings,
  secretName: string,
  uid: number,
  args: string[],
  mounts: object[] = [],
) {
  return {
    restartPolicy: 'Never',
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    imagePullSecrets: settings.image_pull_secret ? [{ name: settings.image_pull_secret }] : [],
    securityContext: {
      runAsNonRoot: true,
      runAsUser: uid,
      runAsGroup: uid,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    volumes: [{ name: 'helper', secret: { secretName } }],
    containers: [
      {
        ...restricted,
        name: 'helper',
        image: settings.helper_image,
        command: ['node', `${helperDirectory}/helper.mjs`, ...args],
        env: ['name', 'uid'].map((field) => ({
          name: `POD_${field.toUpperCase()}`,
          valueFrom: { fieldRef: { fieldPath: `metadata.${field}` } },
        })),
        resources: { requests: { cpu: '50m', memory: '128Mi' }, limits: { cpu: '1', memory: '512Mi' } },
        volumeMounts: [...mounts, { name: 'helper', mountPath: helperDirectory }],
      },
    ],
  }
}
