import type { Command } from 'commander'
import { type ServingRuntime, ServingRuntimeInput } from '../../../contract/serving/runtimes.ts'
import { print } from '../../output/print.ts'
import { plain, table } from '../../output/table.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { describeArguments } from '../help/help.ts'
import { definedFields, nothingToChange } from '../partial-update.ts'
import { deleteVerb } from '../standard.ts'
import { checkSettings, readYaml } from '../../spec/read.ts'
import { omitFields } from '../../../contract/flows/document.ts'

type SetOptions = CommonOptions & { image?: string; gpuImage?: string; environment?: string; file?: string }

export function runtimeVerbs(parent: Command, tool: Tool): void {
  const { terminal } = tool
  const runtime = parent.command('runtime').description('Manage serving runtimes')
  readVerb(runtime, 'list', 'List serving runtimes').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const all = await client.call('servingRuntimes.list', { query: consistencyOf(options) })
      print(terminal, options.output, all, () => runtimeTable(all.items))
    }),
  )
  readVerb(runtime, 'get <name>', 'Show a runtime, in the form that `set --file` reads').action(
    (name: string, options: CommonOptions) =>
      connected(tool, options, async ({ client }) => {
        const query = consistencyOf(options)
        const found = await client.call('servingRuntimes.get', { params: { runtime: name }, query })
        print(terminal, options.output, found)
      }),
  )
  verb(
    runtime,
    'set <name>',
    'Create or update a runtime\n\nSettings that you do not specify stay unchanged.',
  )
    .option('--image <image>', 'Container image, also for GPUs unless you specify --gpu-image')
    .option('--gpu-image <image>', 'Container image for replicas with GPUs')
    .option('--environment <owner/name>', 'Shared environment to use instead of the images')
    .option('-f, --file <file>', 'Read the settings from a YAML or JSON file, or - for stdin')
    .action((name: string, { file, image, gpuImage, environment, ...options }: SetOptions) =>
      connected(tool, options, async ({ client }) => {
        const input = file ? { ...(await readYaml(terminal, file)).input } : {}
        const read = checkSettings(ServingRuntimeInput, omitFields(input, ['name', 'origin']), file ?? '')
        const body = { ...read, ...definedFields({ image, gpu_image: gpuImage, environment }) }
        if (!Object.keys(body).length) throw nothingToChange()
        const done = await client.call('servingRuntimes.put', { params: { runtime: name }, body })
        print(terminal, options.output, done, () => runtimeTable([done]))
      }),
    )
  deleteVerb(runtime, tool, {
    note: 'A built-in runtime is reset to its defaults.',
    remove: async (client, name) => {
      const { origin } = await client.call('servingRuntimes.get', { params: { runtime: name } })
      await client.call('servingRuntimes.delete', { params: { runtime: name } })
      return `${origin === 'added' ? 'Deleted' : 'Reset'} runtime ${name}.`
    },
  })
  describeArguments(runtime, { name: 'Runtime name' })
}

const runtimeTable = (runtimes: readonly ServingRuntime[]) =>
  table<ServingRuntime>(
    [
      { title: 'NAME', cell: (r) => r.name },
      { title: 'ORIGIN', cell: (r) => r.origin },
      { title: 'FORMATS', cell: (r) => r.formats.join(',') || '-' },
      { title: 'PROTOCOLS', cell: (r) => r.protocols.join(',') || '-' },
      { title: 'IMAGE', cell: (r) => plain(r.environment ?? r.image ?? '-') },
    ],
    runtimes,
  )
