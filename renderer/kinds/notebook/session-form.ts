// Converts between the values of SessionDialog and the API.
import type { Experiment } from '../../../contract/index.ts'
import { homeVolume, packagesVolumePrefix } from '../../../contract/kinds/volume.ts'
import { type Editor, idleSecondsOf } from '../../../contract/notebooks/editors.ts'
import { type Session, type SessionInput, sessionSizes } from '../../../contract/notebooks/session.ts'
import { specToInput } from '../../../contract/workload/spec-to-input.ts'
import { emptyForm, type FormValues, fromSpec } from '../../pages/experiments/form.ts'
import { kernelOf } from '../environment/kernel-form.ts'
import { secretsFrom } from '../secret/uses.ts'

/** Fields of the last start that the form does not show. */
type Carried = Partial<Pick<SessionInput, 'env' | 'queue' | 'priority' | 'constraints' | 'code'>>

export const blankSession = (name: string) => ({
  ...emptyForm(),
  name,
  editor: 'jupyterlab',
  /** A key of `sessionSizes`, or else 'default' or 'custom'. */
  size: 'default',
  shared: '',
  idle: '',
  /** Whether empty fields get the values of the last start. */
  reuse: 'yes',
  carried: {} as Carried,
  /** The cluster if none is chosen. */
  usualCluster: undefined as string | undefined,
})
export type SessionForm = ReturnType<typeof blankSession>

/** Returns the values that start a stopped session again. `spec` is that of its workload. */
export function sessionAgain(session: Session, spec: Experiment['spec']): SessionForm {
  const role = Object.values(spec.roles)[0]!
  const { EMAIL: _, SUBMARINE_PACKAGES: __, ...env } = role.env
  // The cluster adds these volumes itself.
  const volumes = spec.volumes?.filter(
    ({ name }) => ![homeVolume, session.volume].includes(name) && !name.startsWith(packagesVolumePrefix),
  )
  const own = { ...spec, volumes, roles: { worker: { ...role, env } } }
  const values = fromSpec(own)
  const { queue, priority, constraints } = specToInput(own) as Carried
  const [size = 'custom'] =
    Object.entries(sessionSizes).find(
      ([, { cpu, memory }]) => cpu === role.resources.cpu && memory === role.resources.memory,
    ) ?? []
  const idle = idleSecondsOf(role.command)
  return {
    ...blankSession(session.name),
    ...values,
    editor: session.editor ?? 'jupyterlab',
    size: values.cpu || values.memory ? size : 'default',
    image: role.defaulted?.includes('image') ? '' : values.image,
    shared: session.shared ? 'yes' : '',
    idle: idle === 3600 ? '' : String(idle ?? ''),
    reuse: '',
    // A workspace remembers its code, but a compute cluster has none.
    carried: { env, queue, priority, constraints, code: spec.cluster ? spec.code : undefined },
    usualCluster: spec.cluster ? undefined : 'local',
  }
}

/** Lists the settings of the last start that have no field. */
export function carriedSettings({
  carried: { env = {}, queue, priority, constraints = [] },
  gpuMemory,
  beside,
}: SessionForm): string[] {
  const named = { queue, priority, 'gpu.memory': gpuMemory, ...beside.gpu, ...beside.resources }
  return [
    ...Object.keys(env).map((name) => `$${name}`),
    ...constraints,
    ...Object.entries(named).flatMap(([key, value]) => (value ? `${key}=${value}` : [])),
  ]
}

const lines = (text: string) => text.match(/\S(.*\S)?/g) ?? []

/** Returns what `DataFields` has picked. */
export const attachedData = (form: FormValues) => ({
  mounts: lines(form.mounts),
  volumes: lines(form.volumes),
  models: lines(form.models),
  inputs: lines(form.inputs),
  datasets: lines(form.datasets),
  storages: lines(form.storages),
  secrets: secretsFrom(form.secrets),
})

/** Returns the request, without its code. */
export function sessionBody(form: SessionForm) {
  const { size, cpu, memory, gpus, gpuModel, gpuMemory, beside } = form
  const kind = Object.entries({ model: gpuModel.trim(), memory: gpuMemory, ...beside.gpu }).map(
    ([key, value]) => [`gpu.${key}`, value] as const,
  )
  const resources = [
    ...Object.entries({
      ...(size === 'custom' && { cpu, memory }),
      gpu: gpus.trim() || (form.reuse ? '' : '0'),
      ...beside.resources,
    }),
    ...(Number(gpus) ? kind : []),
  ]
  const image = form.image.trim()
  return {
    ...form.carried,
    name: form.name.trim(),
    editor: form.editor as Editor,
    size: size in sessionSizes ? (size as keyof typeof sessionSizes) : undefined,
    resources: Object.fromEntries(resources.filter(([, value]) => value)),
    ...(!form.reuse && { reuse: false }),
    idle_seconds: Number(form.idle) || undefined,
    environment: form.environment || (image ? { image } : undefined),
    cluster: form.cluster || form.usualCluster,
    team: form.team || undefined,
    shared: !!form.shared,
    call_endpoints: !!form.calls || undefined,
    ...kernelOf(form),
    ...attachedData(form),
  }
}
