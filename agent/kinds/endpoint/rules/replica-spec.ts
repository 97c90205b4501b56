import {
  formatBytes,
  limits,
  ProblemError,
  type RoleSpec,
  type WorkloadSpec,
} from '../../../../contract/index.ts'
import type { EndpointRow } from '../../../state/resources/endpoints.ts'
import type { Revision } from '../../../state/state.ts'

const placeholder = /(?<!\$)\{(model|model_dir|base_model|name|owner|script|cpus|gpus)\}/g
type Values = Readonly<Record<string, string>>

/**
 * Returns the spec of a new replica of a revision. The node fills in {host}, {port} and the paths of its servers.
 * Throws ProblemError `too_large` if the placeholders expand to too much text.
 */
export function replicaSpec(endpoint: EndpointRow, { template, model }: Revision): WorkloadSpec {
  const { spec, port, health_path, base } = template
  const { start_seconds, drain_seconds } = endpoint.spec
  const role = spec.roles['server'] as RoleSpec
  // A task without an image may run as a process, which has only its working directory.
  const workdir = spec.code?.directory ? `/code/${spec.code.directory}` : '/code'
  const directoryOf = (name: string) => (role.image ? `/${name}` : `.${name}`)
  const targetOf = (name: string) => (role.image ? '' : `${workdir}/`) + directoryOf(name)
  const pathOf = (name: string, file: string | null) => directoryOf(name) + (file === null ? '' : `/${file}`)
  const path = model ? pathOf('model', model.file) : ''
  const values: Values = {
    model: path,
    model_dir: model ? directoryOf('model') : '',
    ...(base && { base_model: pathOf('base-model', base.file) }),
    name: spec.name,
    // Clients name the model by the endpoint's ID, which a handover does not change.
    owner: endpoint.id.replace(/\/.*/, ''),
    script: template.source.script ?? '',
    cpus: String(Math.max(1, Math.floor(role.resources.cpu))),
    gpus: String(role.resources.gpu),
  }
  checkExpansion([...role.command, ...Object.values(role.env)], values)
  const env = Object.entries(role.env).map(([name, value]) => [name, filled(value, values)] as const)
  const server: RoleSpec = {
    ...role,
    ...(!role.image && { workdir }),
    command: role.command.map((word, at) =>
      filled(word, isScript(role.command, at) ? forShell(values) : values),
    ),
    env: { ...Object.fromEntries(env), ...(model && { SUBMARINE_MODEL_PATH: path }) },
    server: { ...(port === undefined ? {} : { port }), health_path, start_seconds, drain_seconds },
  }
  const bases = base ? [{ model: base.ref, target: targetOf('base-model') }] : []
  return {
    ...spec,
    ...(model && {
      models: [{ model: `${model.id}@${model.version}`, target: targetOf('model') }, ...bases],
    }),
    loss_policy: { kind: 'replace-now' },
    roles: { server },
  }
}

/** A long path in a thousand placeholders would put megabytes into the state for each replica. */
function checkExpansion(texts: readonly string[], values: Values): void {
  let bytes = 0
  for (const [, key = ''] of texts.join(' ').matchAll(placeholder))
    if ((bytes += Buffer.byteLength(values[key] ?? '')) > limits.placeholderBytes)
      throw new ProblemError(
        'too_large',
        `The placeholders in the command and variables expand to more than ${formatBytes(limits.placeholderBytes)}. Use fewer, or shorter paths.`,
      )
}

const filled = (text: string, values: Values) =>
  text.replace(placeholder, (whole, key: string) => values[key] ?? whole)

/** Whether a word of a command may be code, as after `sh -c`. */
const isScript = (command: readonly string[], at: number) =>
  /\s/.test(command[at] ?? '') || /^-[a-z]*c$/.test(command[at - 1] ?? '')

/** Another user may have named the model's file. No quoting is safe in every context, but a variable is. */
const forShell = (values: Values): Values =>
  /^[\w./+-]*$/.test(values['model'] ?? '') ? values : { ...values, model: '"$SUBMARINE_MODEL_PATH"' }
