import type { Command } from 'commander'
import { stat } from 'node:fs/promises'
import path from 'node:path'
import type { CallOutput, Client } from '../../../contract/api/client.ts'
import type { Image } from '../../../contract/cluster/images.ts'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import { importImageFile, importImageStream } from '../../connection/image-upload.ts'
import { learnMembers } from '../../connection/open.ts'
import { UsageError } from '../../failure.ts'
import { imageDetails, imageTable } from '../../output/images.ts'
import { print } from '../../output/print.ts'
import { ProgressLine } from '../../output/progress.ts'
import { plain, table } from '../../output/table.ts'
import type { Terminal } from '../../terminal.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { describeArguments } from '../help/help.ts'
import { buildVerb, pushVerb } from './image-build.ts'
import { durationOption, repeated } from '../options.ts'
import { listAll } from '../pages.ts'
import { deleteVerb } from './image-delete.ts'

export function imageVerbs(program: Command, tool: Tool): void {
  const image = program.command('image').description('Manage container images and registries')
  importVerb(image, tool)
  buildVerb(image, tool)
  listVerbs(image, tool)
  pullVerb(image, tool)
  pushVerb(image, tool)
  deleteVerb(image, tool)
  gcVerb(image, tool)
  describeArguments(image, {
    name: 'Image name or digest',
    file: 'Archive from `docker save`, or an OCI layout (plain, gzip, bzip2, xz or zstd); - reads stdin',
  })
}

function importVerb(image: Command, tool: Tool): void {
  const { terminal } = tool
  verb(
    image,
    'import <file>',
    'Import an image archive, so that nodes can use it without a registry\n\nIf the upload of a file is interrupted, run the command again to resume it.',
  )
    .option(
      '--name <name>',
      'Name of the image; members must use USER/NAME or TEAM/NAME (default: the names in the file)',
    )
    .action(async (given: string, options: CommonOptions & { name?: string }) => {
      const file = path.resolve(terminal.cwd, given)
      if (given !== '-') {
        const found = await stat(file).catch(() => undefined)
        if (!found) throw new UsageError(`File ${given} not found.`)
        if (!found.isFile()) throw new UsageError(`${given} is not a regular file.`, notAFile)
      }
      await connected(tool, options, async (connection) => {
        await learnMembers(connection)
        const items =
          given === '-'
            ? await importImageStream(terminal, connection.transport, options.name)
            : await importImageFile(terminal, connection.transport, file, options.name)
        print(terminal, options.output, { items }, () => items.map(importedLine).join(''))
      })
    })
}

const notAFile =
  'Create an archive with `docker save IMAGE -o FILE`, or from an OCI layout with `tar -cf FILE -C DIR .`'

const importedLine = ({ names, id, bytes, layers, copies }: Image): string =>
  `${names.length ? `${plain(names.join(', '))}  ${id.slice(0, 19)}` : id}  ${formatBytes(bytes)} in ${layers ?? 0} ${layers === 1 ? 'layer' : 'layers'} on ${copies} ${copies === 1 ? 'node' : 'nodes'}\n`

function listVerbs(image: Command, tool: Tool): void {
  readVerb(
    image,
    'list',
    'List images and their state on each node\n\n"ready" means that the image is in the node\'s Docker Engine. "replica" means that the node stores a replica of an imported image.',
  )
    .option('--imported', 'Show only imported images')
    .action((options: CommonOptions & { imported?: boolean }) =>
      connected(tool, options, async ({ client }) => {
        const imported = options.imported ? '1' : undefined
        const page = await listAll(client, 'images.list', options, { imported })
        print(tool.terminal, options.output, page, () => imageTable(page.items))
      }),
    )
  readVerb(image, 'get <name>', 'Show details of an image').action((name: string, options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const found = await client.call('images.get', {
        params: { image: name },
        query: consistencyOf(options),
      })
      print(tool.terminal, options.output, found, () => imageDetails(found))
    }),
  )
}

interface OnNodes extends CommonOptions {
  node?: string[]
}

function pullVerb(image: Command, tool: Tool): void {
  const { terminal } = tool
  verb(image, 'pull <name>', 'Pull an image onto nodes in advance')
    .option('--node <name>', 'Pull only on this node (repeatable; default: all nodes)', repeated)
    .option('--wait', 'Show progress and wait until all pulls have finished')
    .action((name: string, options: OnNodes & { wait?: boolean }) =>
      connected(tool, options, async ({ client }) => {
        const pull = await client.call('images.pull', { body: { image: name, nodes: options.node } })
        if (options.wait) await waitForPull(terminal, client, name, pull.nodes)
        print(
          terminal,
          options.output,
          pull,
          () =>
            `${plain(pull.image)}: ${options.wait ? 'ready on' : 'pull requested on'} ${plain(pull.nodes.join(', '))}${options.wait ? '' : ' (use --wait to see the result)'}\n`,
        )
      }),
    )
}

/** Waits until every node has the image. Throws UsageError with the reason of the first node that fails. */
async function waitForPull(terminal: Terminal, client: Client, name: string, nodes: string[]): Promise<void> {
  const progress = new ProgressLine(terminal, 'Pulling')
  try {
    for (;;) {
      const found = await findImage(client, name)
      const requestedNodes = found?.nodes.filter((one) => nodes.includes(one.name)) ?? []
      const failed = requestedNodes.find((one) => one.job?.reason)
      if (failed?.job?.reason)
        throw new UsageError(`Pull failed on ${failed.name}: ${failed.job.reason.message}`)
      if (requestedNodes.length === nodes.length && requestedNodes.every((one) => one.engine && !one.job))
        return
      const [bytes, total] = sums(requestedNodes.map(({ pull }) => pull))
      if (total > 0) progress.update(bytes, total)
      await new Promise((resolve) => setTimeout(resolve, 1000))
    }
  } finally {
    progress.clear()
  }
}

/** An image of a registry is known only once a node has it. */
async function findImage(client: Client, name: string): Promise<Image | undefined> {
  const page = await listAll(client, 'images.list')
  return page.items.find(
    ({ id, names }) => id === name || names.includes(name) || names.includes(`${name}:latest`),
  )
}

const sums = (pulls: readonly Image['nodes'][number]['pull'][]): [number, number] => [
  pulls.reduce((sum, pull) => sum + (pull?.bytes ?? 0), 0),
  pulls.reduce((sum, pull) => sum + (pull?.total ?? 0), 0),
]

function gcVerb(image: Command, tool: Tool): void {
  const { terminal } = tool
  verb(
    image,
    'gc',
    'Remove unused images\n\nNever removes the only copy of an image, or an image that a pending or running experiment needs.',
  )
    .option(
      '--unused <duration>',
      'Remove images unused for this long, such as 14d (default: see `submarine cluster config get`)',
      durationOption,
    )
    .option('--dry-run', 'Show what would be removed, without removing anything')
    .action((options: CommonOptions & { unused?: number; dryRun?: boolean }) =>
      connected(tool, options, async ({ client }) => {
        const query = {
          ...(options.unused === undefined ? {} : { unused_seconds: options.unused }),
          ...(options.dryRun ? { dry_run: '1' as const } : {}),
        }
        const found = await client.call('images.collect', { query })
        print(terminal, options.output, found, () => collectedText(found, options.dryRun ?? false))
      }),
    )
}

function collectedText({ engines, cluster, kept }: CallOutput<'images.collect'>, dry: boolean): string {
  const rows = [
    ...cluster.map(({ image, bytes }) => ({ image, where: 'cluster', bytes })),
    ...engines.map(({ image, node, bytes }) => ({ image, where: node, bytes })),
  ]
  const columns = [
    { title: dry ? 'WOULD REMOVE' : 'REMOVED', cell: (row: (typeof rows)[number]) => plain(row.image) },
    { title: 'FROM', cell: (row: (typeof rows)[number]) => plain(row.where) },
    { title: 'SIZE', cell: (row: (typeof rows)[number]) => formatBytes(row.bytes) },
  ]
  const staying = kept.map(({ image, why }) => `Skipped ${plain(image)}: ${plain(why)}\n`).join('')
  return (rows.length ? table(columns, rows) : 'No images to remove\n') + staying
}
