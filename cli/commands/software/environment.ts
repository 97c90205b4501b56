import { stat } from 'node:fs/promises'
import path from 'node:path'
import { type Command, Option } from 'commander'
import { stringify } from 'yaml'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { counted } from '../../../contract/grammar/counted.ts'
import { type Definition, formatDefinition } from '../../../contract/kernels/definition.ts'
import { countPackages, type Kernel, lockFile } from '../../../contract/kernels/kernel.ts'
import { type PresetName, presets } from '../../../contract/kernels/presets.ts'
import { type Environment, environmentKind } from '../../../contract/kinds/environment.ts'
import type { Connection } from '../../connection/open.ts'
import { Exit, exitCode, UsageError, ifMissing } from '../../failure.ts'
import { followBuild } from '../../kernels/follow.ts'
import type { PackOptions } from '../../kernels/pack.ts'
import { readDefinition, readPackDefinition } from '../../kernels/definition-file.ts'
import { print } from '../../output/print.ts'
import { plain, properties } from '../../output/table.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { orInterrupt } from '../experiments/follow.ts'
import { settingsVerb } from './kernel.ts'
import { repeated } from '../options.ts'
import { definedFields } from '../partial-update.ts'
import type { KindCommand } from '../kind-command.ts'
import { yesOption } from '../../prompt.ts'

type DefinitionOptions = Partial<
  Record<'file' | 'image' | 'vmImage' | 'cuda' | 'driver' | 'description' | 'python' | 'asOf', string>
> & { preset?: PresetName }
type Show = (environment: Environment, options: CommonOptions) => void

const named = 'Name of the environment (NAME, OWNER/NAME or NAME@VERSION)'

export const environmentCommand: KindCommand<'environment'> = {
  summary: 'Manage environments (an image and its extra packages)',
  columns: [
    { title: 'IMAGE', cell: (one) => plain(one['docker-image']) },
    {
      title: 'PACKAGES',
      cell: ({ kernel }) =>
        countPackages(kernel) ? counted(countPackages(kernel), 'package') : (kernel?.name ?? '-'),
    },
  ],
  addVerbs(group, tool, show) {
    setVerb(group, tool, show)
    defaultVerb(group, tool)
    buildVerbs(group, tool)
    packVerbs(group, tool, show)
    settingsVerb(group, tool)
  },
}

const definitionOptions = (command: Command) =>
  command
    .argument('[name]', 'Name of the environment (default: the name in the file or preset)')
    .option('--image <image>', 'Container image, such as python:3.12')
    .option(
      '-f, --file <file>',
      'Environment file, conda environment.yml, uv.lock, pyproject.toml or requirements.txt',
    )
    .addOption(
      new Option('--preset <name>', 'Use a built-in definition')
        .choices(Object.keys(presets))
        .conflicts('file'),
    )
    .option('--as-of <date>', 'Use the packages of this date, such as 2023-11-01 ("" removes it)')
    .option('--cuda <version>', 'CUDA version that the GPU driver must support, such as 12.4 ("" removes it)')
    .option('--driver <version>', 'Oldest GPU driver to run on, such as 550 ("" removes it)')
    .option('--vm-image <image>', 'VM image, for reference only; not used to run tasks ("" removes it)')
    .option('--description <text>', 'Description')

/** Returns the fields that the options specify. "" stands for a field to remove. */
async function definitionOf(
  terminal: Terminal,
  given: string | undefined,
  options: DefinitionOptions,
  readFile = readDefinition,
) {
  const { file, preset, image, vmImage, cuda, driver, description } = options
  const read: Definition = preset
    ? { name: preset, ...presets[preset] }
    : file
      ? await readFile(terminal, file)
      : {}
  const name = given ?? read.name
  if (!name) throw new UsageError('The environment needs a name.', 'Specify it as the first argument.')
  return {
    ...read,
    name,
    ...definedFields({ 'docker-image': image, 'vm-image': vmImage, cuda, driver, description }),
  }
}

function setVersions(
  definition: Pick<Definition, 'kernel'>,
  { python, asOf }: Pick<Kernel, 'python' | 'asOf'>,
): void {
  if ((python ?? asOf) === undefined) return
  const kernel = { ...definition.kernel, ...definedFields({ python, asOf }) }
  for (const key of ['python', 'asOf'] as const) if (kernel[key] === '') delete kernel[key]
  if (asOf && !countPackages(kernel))
    throw new UsageError(
      '--as-of has no effect, because the environment has no packages.',
      'Add them with --file.',
    )
  definition.kernel = kernel
}

function requireImage({ 'docker-image': image }: Definition): string {
  if (image) return image
  throw new UsageError(
    'A new environment needs a container image.',
    'Use --image, for example --image python:3.12.',
  )
}

function setVerb(group: Command, tool: Tool, show: Show): void {
  definitionOptions(verb(group, 'set', 'Create an environment, or add a new version of it'))
    .option('--python <version>', 'Python version, such as 3.10 ("" removes it)')
    .option('--no-kernel', 'Remove the packages')
    .option('--apt <package>', 'System package to add to the image (repeatable; "" removes all)', repeated)
    .option('--team <name>', 'Let the members of a team use the new environment')
    .action(
      (
        given: string | undefined,
        options: CommonOptions & DefinitionOptions & { team?: string; kernel: boolean; apt?: string[] },
      ) =>
        connected(tool, options, async ({ client }) => {
          const { name: environment, ...fields } = await definitionOf(tool.terminal, given, options)
          const before = await client.call('environments.get', { params: { environment } }).catch(ifMissing)
          const all = { ...(before && environmentKind.spec.parse(before)), ...fields, team: options.team }
          for (const key of ['vm-image', 'cuda', 'driver'] as const) if (all[key] === '') delete all[key]
          if (options.apt) all.apt = options.apt.filter(Boolean)
          if (!options.kernel) delete all.kernel
          setVersions(all, options)
          // A pack has only the packages of the kernel that it was created for.
          if (JSON.stringify(all.kernel) !== JSON.stringify(before?.kernel)) delete all.packages
          const body = { ...all, 'docker-image': requireImage(all) }
          show(await client.call('environments.put', { params: { environment }, body }), options)
        }),
    )
}

function buildVerbs(group: Command, tool: Tool): void {
  const { terminal } = tool
  verb(group, 'build', "Build an environment's packages now, instead of at its first use")
    .argument('<name>', named)
    .action((environment: string, options: CommonOptions) =>
      connected(tool, { ...options, wait: true }, async (connection) => {
        const id = await build(terminal, connection, environment)
        print(terminal, options.output, { id: id ?? null }, () =>
          id ? `The packages are installed (${id}).\n` : 'There are no packages to build.\n',
        )
      }),
    )
  verb(group, 'export', 'Print an environment as a file that `set --file` reads')
    .argument('<name>', named)
    .option('--conda', 'Print only the packages, as a file for `conda env create`')
    .option('--lock', 'Print the exact versions; the packages are built if necessary')
    .action((environment: string, options: CommonOptions & { conda?: boolean; lock?: boolean }) =>
      connected(tool, options, async (connection) => {
        const { client } = connection
        const found = await client.call('environments.get', { params: { environment } })
        if (!options.conda && !options.lock) return terminal.out(formatDefinition(found))
        if (!found.kernel) throw new UsageError(`Environment ${found.id} has no conda or pip packages.`)
        const experiment = options.lock && (await build(terminal, connection, environment))
        const { pip, python, asOf, ...conda } = found.kernel
        if (python) conda.dependencies = [`python=${python}`, ...(conda.dependencies ?? [])]
        if (asOf && !experiment)
          terminal.err(`warning: A conda file cannot hold the date ${asOf}. Use --lock for exact versions.\n`)
        if (!experiment)
          return terminal.out(
            stringify(
              pip ? { ...conda, dependencies: [...(conda.dependencies ?? []), 'pip', { pip }] } : conda,
            ),
          )
        const lock = await client.raw('experiments.artifact', {
          params: { experiment, task: 'build-0', path: lockFile },
        })
        terminal.out(await lock.text())
      }),
    )
}

/** Returns the ID of the environment's successful build, or undefined if it has no packages. Throws Exit. */
async function build(
  terminal: Terminal,
  connection: Connection,
  environment: string,
): Promise<string | undefined> {
  const { items, warnings = [] } = await connection.client.call('environments.build', {
    params: { environment },
  })
  for (const { message } of warnings) terminal.err(`warning: ${plain(message)}\n`)
  for (const { id } of items) {
    const { state, reason } = await orInterrupt(
      (signal) => followBuild(terminal, connection, id, signal),
      `Detached. ${id} continues.`,
    )
    if (state !== 'Succeeded')
      throw new Exit(
        exitCode.failure,
        `error: The packages were not installed. ${plain(reason?.message ?? '')}`,
      )
  }
  return items.at(-1)?.id
}

function packVerbs(group: Command, tool: Tool, show: Show): void {
  const { terminal } = tool
  definitionOptions(group.command('pack'))
    .description(
      'Download an environment into one file, for an offline cluster\n\nRun it on a machine with internet access and Docker. Conda packages also need micromamba. It needs no cluster.',
    )
    .option('--to <file>', 'File to write (default: NAME.pack.tar)')
    .option('--without-image', 'Leave out the image, which the cluster must then have; Docker is not needed')
    .option(
      '--python <version>',
      "Version of the image's Python, such as 3.12 (default: read from the image)",
    )
    .addOption(
      new Option('--arch <arch>', 'CPU architecture of the nodes').choices(['x64', 'arm64']).default('x64'),
    )
    .action(async (given: string | undefined, options: DefinitionOptions & PackOptions & { to?: string }) => {
      const definition = await definitionOf(terminal, given, options, readPackDefinition)
      requireImage(definition)
      setVersions(definition, { asOf: options.asOf })
      const file = path.resolve(terminal.cwd, options.to ?? `${definition.name}.pack.tar`)
      await (await import('../../kernels/pack.ts')).writePack(terminal, definition, file, options)
      terminal.out(
        `Saved ${file} (${formatBytes((await stat(file)).size)}).\nTo use it: submarine environment import ${path.basename(file)}\n`,
      )
    })
  verb(group, 'import', 'Create an environment from a pack, and build it without internet access')
    .argument('<file>', 'File from `submarine environment pack`')
    .option('--name <name>', 'Name of the environment (default: the name in the pack)')
    .option('--no-build', 'Build the packages at their first use instead of now')
    .option(...yesOption)
    .action((file: string, options: CommonOptions & { name?: string; build: boolean; yes?: boolean }) =>
      connected(tool, { ...options, wait: true }, async (connection) => {
        const { readMirrorFile } = await import('../../mirror/mirror-file.ts')
        const { importPack } = await import('../../mirror/import.ts')
        const content = await readMirrorFile(terminal, path.resolve(terminal.cwd, file))
        const imported = await importPack(terminal, connection, content, options)
        if (options.build) await build(terminal, connection, imported.id)
        show(imported, options)
      }),
    )
}

function defaultVerb(group: Command, tool: Tool): void {
  verb(group, 'default', 'Show or set the environment for experiments that do not specify an image')
    .argument('[name]', 'Environment to use by default (NAME or OWNER/NAME)')
    .option(
      '--all-users',
      "Set the cluster's default instead of your own; all users can then see it (admins only)",
    )
    .option('--unset', 'Remove the default')
    .action((name: string | undefined, options: CommonOptions & { allUsers?: boolean; unset?: boolean }) => {
      if (name !== undefined && options.unset)
        throw new UsageError('A name and --unset cannot be used together.')
      const route = options.allUsers ? 'environmentDefaults.set_cluster' : 'environmentDefaults.set_user'
      return connected(tool, options, async ({ client }) => {
        const defaults = await (name === undefined && !options.unset
          ? client.call('environmentDefaults.get', {})
          : client.call(route, { body: { environment: name ?? null } }))
        print(tool.terminal, options.output, defaults, () =>
          properties([
            ['Your default', plain(defaults.user ?? 'none')],
            ['Cluster default', plain(defaults.cluster ?? 'none')],
          ]),
        )
      })
    })
}
