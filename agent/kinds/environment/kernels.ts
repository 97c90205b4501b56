// Decides which kernels a workload gets, and starts the builds that are missing.
import { type Actor, ProblemError, type RoleSpec, type WorkloadSpec } from '../../../contract/index.ts'
import {
  countPackages,
  type Kernel,
  type KernelUse,
  needsBuild,
  packagesOf,
  versionNotes,
} from '../../../contract/kernels/kernel.ts'
import { notebookPackages, presets } from '../../../contract/kernels/presets.ts'
import type { SpecOf } from '../../../contract/kinds/index.ts'
import { type Editor, editorKernelOf, editors, isEditor } from '../../../contract/notebooks/editors.ts'
import { sessionLimitsOf, userOf } from '../../api/access/actors.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { findVersion } from '../../api/resources.ts'
import { hasSystemPackages, withSystemPackages } from '../images/system-packages.ts'
import { runtimeFor } from '../../scheduler/fit.ts'
import { builderOf, memberAuthors } from '../../state/images/environment-authors.ts'
import { imageToRun, isMadeOnHost } from '../../state/images/queries.ts'
import { environmentSettingsOf, usableBuild } from '../../state/images/kernels.ts'
import { resourceOf } from '../../state/core/references.ts'
import { meets } from '../../state/scheduling/constraints.ts'
import type { NodeRow, ResourceRow, State } from '../../state/state.ts'
import { defaultQueue, queueOf } from '../../state/workloads/queries.ts'
import { type Base, buildKey, buildSpec, type Layer } from './build-spec.ts'
import { codeSearches } from './code-files.ts'
import { withEarlierBuild } from './earlier-build.ts'
import { withGpuLimits } from './gpu-limits.ts'
import { runLayer } from './project.ts'
import { checkVersions, withCommitTime, withGeneration } from './versions.ts'
import { resourceName } from '../../../contract/kinds/define.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { withEarlierLock } from './earlier-lock.ts'

interface Request extends Pick<ServiceDeps, 'cluster' | 'blobs' | 'digestNow' | 'warn' | 'now' | 'earlier'> {
  readonly actor: Actor
  readonly owner: string
  readonly spec: WorkloadSpec
  readonly preset: Kernel | undefined
}

/**
 * Adds kernels to each role of a spec whose environments are resolved. Call it last, because it starts builds. Throws
 * ProblemError `invalid_spec`, or what the submission of a build throws. `preset` takes the place of an environment's kernel.
 */
export async function withKernels(
  deps: ServiceDeps,
  actor: Actor,
  requested: WorkloadSpec,
  owner = userOf(actor),
  preset?: Kernel,
): Promise<WorkloadSpec> {
  const spec = await withCommitTime(deps, owner, requested)
  const roles: WorkloadSpec['roles'] = {}
  for (const [name, role] of Object.entries(spec.roles))
    roles[name] = await roleWithKernels({ ...deps, actor, owner, spec, preset }, name, role)
  return { ...spec, roles }
}

async function roleWithKernels(request: Request, name: string, requested: RoleSpec): Promise<RoleSpec> {
  const { cluster, owner, spec, earlier, warn } = request
  const editorName = editorKernelOf(requested.command)
  const editor = editorName && editorLayerOf(cluster.state(), editorName, owner)
  const { layers: found, notes } = await layersOf(request, requested)
  const layers = found.map((one) =>
    one.name === editorName ? { ...one, name: `${editorName}-environment` } : one,
  )
  if (editor) {
    const { packages } = editor.layer
    const kernel = { pip: notebookPackages(packages ? editor.layer.kernel : undefined) }
    layers.push({ name: 'ipykernel', kernel, owner, packages, needsPython: true })
  }
  if (!layers.length && !hasSystemPackages(request, requested))
    return notes.length ? { ...requested, kernels: described([], [], notes) } : requested
  for (const { kernel } of layers) checkVersions(request, kernel)
  const { arch, nodes } = chooseNodes(cluster.state(), spec, requested)
  const role = { ...(await withDigest(request, requested)), image_arch: [arch] }
  const base = { role, nodes, queue: spec.queue, constraints: spec.constraints }
  const kernels: KernelUse[] = []
  for (const layer of layers) {
    const withApt = await withSystemPackages(request, role, !!layer.environment)
    const limited = withGpuLimits(cluster.state(), layer, { spec, role, nodes })
    const target = { ...base, role: withApt, below: kernels }
    const current = withGeneration(cluster.state(), limited, target)
    kernels.push(await use(request, await withEarlierLock(request, name, current, target), target))
  }
  if (editor) {
    const built = await use(request, editor.layer, { ...base, role: { ...role, ...editor.image }, below: [] })
    kernels.push({ ...built, inactive: true })
  }
  const variables = layers.flatMap(({ kernel }) => Object.entries(kernel.variables ?? {}))
  const env = { ...Object.fromEntries(variables.map(([name, value]) => [name, String(value)])), ...role.env }
  const complete = await withSystemPackages(request, role)
  const apt = earlier?.row.spec.roles[name]?.image_build
  if (earlier?.isExact && apt && apt !== complete.image_build)
    warn?.(message('rerun.apt', { job: earlier.row.id }))
  return { ...complete, kernels: described(kernels, layers, notes), env }
}

/** Tells clients which of the project's files are used. Without a project kernel, an inactive one carries the notes. */
function described(kernels: KernelUse[], layers: Layer[], notes: string[]): KernelUse[] {
  const files = layers.flatMap(({ project }) => project?.plan.files ?? [])
  const facts = { ...(files.length > 0 && { files }), ...(notes.length > 0 && { notes }) }
  if (notes.length && !kernels.some(({ name }) => name === 'project'))
    return [...kernels, { name: 'project', inactive: true, notes }]
  return kernels.map((one) => (one.name === 'project' ? { ...one, ...facts } : one))
}

/** The run's pip packages go on top of the environment's kernel. Its conda packages replace that kernel. */
async function layersOf(request: Request, role: RoleSpec): Promise<{ layers: Layer[]; notes: string[] }> {
  const { cluster, actor, owner, spec, preset } = request
  const state = cluster.state()
  const row = role.environment ? findVersion(actor, state, 'environment', role.environment) : undefined
  const shared: Layer | undefined =
    row && (row.spec.kernel?.name || needsBuild(row.spec.kernel))
      ? layerOf(state, row, owner)
      : preset && { name: preset.name ?? 'preset', kernel: preset, owner }
  const name = spec.kernel?.name
  // A saved lock has the name "project", also if it lists only a Python version.
  const isLock = name === 'project' && needsBuild(spec.kernel)
  const named = name && !isLock && !countPackages(spec.kernel) && { name, kernel: { name }, owner }
  const below = named ? [named] : shared ? [shared] : []
  const { layer, notes } = await codeSearches.run(owner, () => runLayer(request, role, shared?.kernel))
  if (!layer) return { layers: below, notes }
  // The build runs in the environment, whose author could read the credentials.
  const isTrusted = !row || memberAuthors(state, row).every((author) => author === owner)
  const credentials = `${owner}/index-credentials`
  const isWithheld = sessionLimitsOf(actor)?.secrets.includes(credentials) === false
  if (isWithheld && resourceOf(state, 'secret', credentials))
    notes.push(
      'Packages are installed without your secret index-credentials, which the session was not given.',
    )
  const own = {
    ...layer,
    job: spec.name,
    cuda: row?.spec.cuda,
    isOnPack: !!shared?.packages,
    isPersonal: isTrusted && !isWithheld && layer.author === `user:${owner}`,
  }
  const { tool = 'pip', files = [] } = layer.project?.plan ?? {}
  const isConda = packagesOf(own.kernel).conda.length > 0
  if (shared && files[0] && (isConda || (tool !== 'pip' && !own.isOnPack)))
    notes.push(`${files[0]} replaces the Python packages of the environment ${row?.id ?? shared.name}.`)
  return { layers: isConda ? [own] : [...below, own], notes: [...versionNotes(own.kernel), ...notes] }
}

const reservedNames = ['project', 'ipykernel']

function layerOf(state: State, row: ResourceRow<SpecOf<'environment'>>, user: string): Layer {
  const { kernel = {}, packages, cuda } = row.spec
  const builder = builderOf(state, row)
  const name = kernel.name ?? resourceName(row.id)
  const scope = builder ? { owner: builder, environment: row.id } : { owner: user }
  const isReserved = reservedNames.includes(name) && needsBuild(kernel)
  return {
    ...scope,
    author: `${row.id} ${row.updated_by}`,
    name: isReserved ? `${name}-environment` : name,
    kernel,
    packages,
    cuda,
    glibc: isEditor(name) ? editors[name].glibc : undefined,
  }
}

/** An editor for all users is built in its own image, because the user controls the session's image. */
function editorLayerOf(
  state: State,
  name: Editor,
  owner: string,
): { layer: Layer; image?: Partial<RoleSpec> } {
  const row = resourceOf(state, 'environment', environmentSettingsOf(state)[name] ?? '')
  if (!row) return { layer: { name, kernel: presets[name].kernel, owner, glibc: editors[name].glibc } }
  const image = row.spec['docker-image']
  return {
    layer: { ...layerOf(state, row, owner), name },
    image: { image, image_digest: imageToRun(state, image)?.digest },
  }
}

async function use({ cluster, actor }: Request, given: Layer, base: Base): Promise<KernelUse> {
  const layer = withGeneration(cluster.state(), given, base)
  const { name, owner, environment = null } = layer
  if (!layer.project && !needsBuild(layer.kernel)) return { name }
  const state = cluster.state()
  const key = buildKey(layer, base)
  const { id } =
    usableBuild(state, key) ??
    (await cluster.propose(
      {
        type: 'build.ensure',
        key,
        environment,
        owner,
        spec: buildSpec(state, layer, base),
        ...withEarlierBuild(state, layer, base),
      },
      actor,
    ))
  return { name, build: id }
}

/** A kernel is built for one architecture: the one of most of the nodes that suit the role. */
function chooseNodes(state: State, { constraints = [], queue = defaultQueue }: WorkloadSpec, role: RoleSpec) {
  const all = [...state.nodes.values()].filter((node) => runtimeFor(node, role) === 'docker')
  const suits = (node: NodeRow) =>
    (node.allocatable?.gpu ?? 0) >= role.resources.gpu &&
    [...constraints, ...queueOf(state, queue).constraints].every((one) => meets(node, one))
  const groups = Map.groupBy(
    all.sort((a, b) => a.member - b.member),
    ({ inventory }) => inventory?.arch,
  )
  const [arch, nodes = []] =
    [...groups].sort(([, a], [, b]) => b.filter(suits).length - a.filter(suits).length)[0] ?? []
  if (arch) return { arch, nodes }
  const [lacking, remedy] = role.image
    ? ['a node with Docker', 'Ask an admin to add one.']
    : ['a node with Docker, and an image', 'Use --image or --environment.']
  throw new ProblemError('invalid_spec', `Package builds and notebooks need ${lacking}.`, {
    hint: `${remedy} To run a command without installing its packages, use --no-kernel.`,
  })
}

/** A tag can move to an image with another Python, so the kernel and its tasks use the digest if it is known. */
async function withDigest({ cluster, digestNow, warn }: Request, role: RoleSpec): Promise<RoleSpec> {
  if (!role.image || role.image_digest || isMadeOnHost(cluster.state(), role.image)) return role
  const image_digest = await digestNow?.(role.image, warn)
  return image_digest ? { ...role, image_digest } : role
}
