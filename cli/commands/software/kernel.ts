import type { Command } from 'commander'
import { formatBytes } from '../../../contract/grammar/bytes.ts'
import type { KernelBuild } from '../../../contract/kernels/kernel.ts'
import type { EnvironmentSettings } from '../../../contract/kinds/environment.ts'
import { UsageError } from '../../failure.ts'
import { print } from '../../output/print.ts'
import { type Column, plain, properties, table } from '../../output/table.ts'
import { localTime } from '../../output/time.ts'
import { type CommonOptions, connected, consistencyOf, readVerb, type Tool, verb } from '../../tool.ts'
import { deleteVerb } from '../standard.ts'

const columns: Column<KernelBuild>[] = [
  { title: 'ID', cell: ({ id }) => id },
  { title: 'BUILT FOR', cell: ({ environment, name }) => environment ?? name },
  { title: 'OWNER', cell: ({ owner }) => owner },
  { title: 'IMAGE', cell: ({ image, arch }) => `${plain(image ?? 'default')} (${arch})` },
  { title: 'STATE', cell: ({ state }) => state },
  { title: 'SIZE', cell: ({ bytes }) => formatBytes(bytes) },
  { title: 'LAST USED', cell: ({ used_at }) => localTime(used_at) },
]

export function kernelVerbs(parent: Command, tool: Tool): void {
  const kernel = parent
    .command('kernel')
    .description('Manage package builds (installed conda and pip packages)')
  readVerb(kernel, 'list', 'List package builds').action((options: CommonOptions) =>
    connected(tool, options, async ({ client }) => {
      const all = await client.call('kernels.list', { query: consistencyOf(options) })
      print(tool.terminal, options.output, all, () => table(columns, all.items))
    }),
  )
  deleteVerb(kernel, tool, {
    names: 'IDs of the builds',
    noun: 'package build',
    note: 'The packages are installed again at their next use.',
    remove: (client, id) => {
      if (!id.startsWith('bld-'))
        throw new UsageError(`${id} is not the ID of a build.`, 'See `submarine environment kernel list`.')
      return client.call('experiments.delete', { params: { experiment: id } })
    },
  })
}

const settings: Record<keyof EnvironmentSettings, readonly [value: string, help: string]> = {
  offline: ['on|off', "Give tasks, sessions and builds the cluster's own mirror"],
  conda_mirror: ['url|path', 'URL or host directory with one subdirectory for each conda channel'],
  pip_index: ['url|path', 'URL of a package index, or host directory with wheels'],
  proxy: ['url', 'HTTP proxy for builds'],
  credentials: ['owner/secret', 'Secret with a netrc file for the mirrors'],
  approved_images: ['a,b', 'Limit members to these images; a final * matches any text'],
  jupyterlab: ['owner/environment', 'Environment that supplies JupyterLab to all users'],
  vscode: ['owner/environment', 'Environment that supplies VS Code to all users'],
  tensorboard: ['owner/environment', 'Environment that supplies TensorBoard to all users'],
  session_url: ['url', 'Serve sessions on subdomains, such as https://*.nb.example.org'],
}
const flagOf = (key: string) => key.replace('_', '-')

function parseSetting(key: string, value: string): unknown {
  if (key !== 'offline') return key === 'approved_images' ? value.split(',') : value
  if (!/^(on|off|true|false)$/.test(value)) throw new UsageError('--offline must be on or off.')
  return /^(on|true)$/.test(value) || undefined
}

export function settingsVerb(group: Command, tool: Tool): void {
  const command = verb(
    group,
    'settings',
    'Show or change package sources and approved images\n\nOnly admins can change them. "" removes a setting.',
  )
  for (const [key, [value, help]] of Object.entries(settings))
    command.option(`--${flagOf(key)} <${value}>`, help)
  command.action((options: CommonOptions & Record<string, string | undefined>) =>
    connected(tool, options, async ({ client }) => {
      const changes = Object.keys(settings).flatMap((key) => {
        const value = options[key.replace(/_(.)/, (_, letter: string) => letter.toUpperCase())]
        return value === undefined ? [] : [[key, value ? parseSetting(key, value) : undefined] as const]
      })
      let now = await client.call('environmentSettings.get', {})
      if (changes.length)
        now = await client.call('environmentSettings.set', {
          body: { ...now, ...Object.fromEntries(changes) },
        })
      const keys = Object.keys(settings) as (keyof EnvironmentSettings)[]
      print(tool.terminal, options.output, now, () =>
        properties(keys.map((key) => [flagOf(key), plain(String(now[key] ?? '-'))])),
      )
    }),
  )
}
