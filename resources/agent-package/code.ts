import { isBuiltin } from 'node:module'
import path from 'node:path'
import { build, normalizePath, type Plugin } from 'vite'
import type { ClientRoute } from '../../contract/api/client.ts'
import type { Route } from '../../contract/api/route.ts'
import { routes } from '../../contract/api/routes.ts'

const here = import.meta.dirname
const root = path.resolve(here, '../..')
const modules = path.join(root, 'node_modules')

/** Modules that locate files relative to their source path, and their replacements in the bundle. */
const replaced: Readonly<Record<string, string>> = {
  'agent/daemon/shipped-files.ts': 'shipped-files.ts',
  'cli/load-agent.ts': 'load-agent.ts',
}

/** LevelDB's binding is next to the bundle, and has the same name on every architecture. */
const levelBinding = `module.exports = require('node:module').createRequire(__filename)('./classic-level.node')`
/** DuckDB's binding and its library are also next to the bundle. */
const duckDbBinding = levelBinding.replace('classic-level', 'duckdb')
/** Other native bindings are optional. They are stubbed, so that the bundle does not depend on the build machine. */
const noBinding = `throw new Error('not part of the bundle')`

/** In a single file, Node would load every imported built-in module at the start. This wrapper loads it with its importer. */
const builtinPrefix = '\0builtin:'

/** All that the API client reads of each route. The real table builds every schema, which takes longer than most commands. */
const clientRoutes = Object.fromEntries(
  Object.entries<Route>(routes).map(([id, { method, path, stream }]): [string, ClientRoute] => [
    id,
    { method, path, ...(stream && { stream }) },
  ]),
)

interface BundleOptions {
  readonly codeSplitting?: boolean
  /** Builds the CLI that users install: without the agent, and for the oldest Node.js that the installers accept. */
  readonly standalone?: boolean
}

function inBundle(version: string, standalone: boolean): Plugin {
  return {
    name: 'agent-bundle',
    enforce: 'pre',
    async resolveId(source, importer) {
      if (source.endsWith('.node')) return '\0no-binding'
      if (isBuiltin(source)) return builtinPrefix + source
      if (!source.startsWith('.') || !importer) return null
      // On Windows, the bundler's IDs can have either separator.
      const found = normalizePath(path.relative(root, path.resolve(path.dirname(importer), source)))
      if (found === 'contract/api/routes.ts' && normalizePath(importer).endsWith('/contract/api/client.ts'))
        return '\0client-routes'
      const instead = standalone && found === 'cli/load-agent.ts' ? 'no-agent.ts' : replaced[found]
      return instead === undefined ? null : normalizePath(path.join(here, 'in-bundle', instead))
    },
    load(id) {
      const file = normalizePath(id)
      if (file === normalizePath(path.join(root, 'package.json'))) return JSON.stringify({ version })
      if (id === '\0client-routes') return `export const routes = ${JSON.stringify(clientRoutes)}`
      if (id.startsWith(builtinPrefix))
        return `module.exports = process.getBuiltinModule('${id.slice(builtinPrefix.length)}')`
      if (id === '\0no-binding') return noBinding
      if (file.endsWith('/@duckdb/node-bindings/duckdb.js')) return duckDbBinding
      return file.endsWith('/classic-level/binding.js') ? levelBinding : null
    },
  }
}

/** Bundles one entry with all it needs but Node itself; returns the packages whose code went in. */
async function bundle(
  name: string,
  entry: string,
  outDir: string,
  version: string,
  { codeSplitting = false, standalone = false }: BundleOptions = {},
): Promise<Set<string>> {
  const result = await build({
    configFile: false,
    root,
    publicDir: false,
    logLevel: 'error',
    plugins: [inBundle(version, standalone)],
    ssr: { noExternal: true },
    define: { __dirname: 'import.meta.dirname', __filename: 'import.meta.filename' },
    build: {
      ssr: true,
      outDir,
      emptyOutDir: false,
      target: 'node26',
      minify: false,
      rolldownOptions: {
        checks: { pluginTimings: false },
        input: { [name]: path.join(root, entry) },
        external: (id) => (standalone ? id === 'node:module' : isBuiltin(id)),
        output: {
          entryFileNames: standalone ? '[name].mjs' : '[name].js',
          chunkFileNames: '[name].js',
          codeSplitting,
          // Node reads and checksums the whole file at every start, which is fastest for short ASCII text.
          ...(standalone && { minify: { compress: true, mangle: true, codegen: { asciiOnly: true } } }),
        },
      },
    },
  })
  return packagesIn(result)
}

/** Returns the names of the packages that a build includes. */
export function packagesIn(result: Awaited<ReturnType<typeof build>>): Set<string> {
  const names = new Set<string>()
  for (const one of Array.isArray(result) ? result : [result]) {
    if (!('output' in one)) continue
    for (const file of one.output)
      for (const id of file.type === 'chunk' ? file.moduleIds : []) {
        const name = /.*node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(normalizePath(id))?.[1]
        if (name) names.add(name)
      }
  }
  return names
}

/** Bundles the CLI with the agent, and each of the programs that the agent starts into one file. */
export async function bundleCode(outDir: string, version: string): Promise<Set<string>> {
  const cli = await bundle('submarine', 'cli/index.ts', outDir, version, { codeSplitting: true })
  const shim = await bundle('shim', 'agent/node/runtimes/process/shim.ts', outDir, version)
  const watchdog = await bundle('watchdog', 'agent/node/watch/lease/watchdog.ts', outDir, version)
  const holder = await bundle('port-holder', 'agent/gateway/port-holder-process.ts', outDir, version)
  const gateway = await bundle('gateway-worker', 'agent/gateway/worker/main.ts', outDir, version)
  const walker = await bundle('path-walker', 'agent/node/host/mounts/walker.ts', outDir, version)
  const share = await bundle('share-child', 'agent/store/shares/child.ts', outDir, version)
  const files = await bundle('file-worker', 'agent/store/trees/file-worker.ts', outDir, version)
  const tracking = await bundle('tracking-worker', 'agent/tracking/sqlite/worker.ts', outDir, version)
  const transfer = await bundle('transfer-worker', 'agent/store/blobs/transfer/worker.ts', outDir, version)
  const yaml = await bundle('yaml-worker', 'agent/http/yaml-worker.ts', outDir, version)
  const nesting = await bundle('nesting-worker', 'agent/kinds/notebook/nesting-worker.ts', outDir, version)
  const digest = await bundle('digest-worker', 'agent/store/blobs/digest-worker.ts', outDir, version)
  const copier = await bundle('copier', 'agent/node/runtimes/docker/copier.ts', outDir, version)
  const sandbox = await bundle(
    'main',
    'agent/sandbox/program/main.ts',
    path.join(outDir, 'sandbox'),
    version,
    { codeSplitting: true },
  )
  const submitters = [await bundle('submitter-host', 'agent/submitters/child.ts', outDir, version)]
  for (const name of ['submitters/k8s', 'submitters/yarn'])
    submitters.push(await bundle('index', `agent/${name}/index.ts`, path.join(outDir, name), version))
  return [
    shim,
    watchdog,
    holder,
    gateway,
    walker,
    share,
    files,
    copier,
    tracking,
    transfer,
    yaml,
    nesting,
    digest,
    sandbox,
    ...submitters,
  ].reduce((all, one) => all.union(one), cli)
}

/** Bundles the CLI that agents serve to users into one file, submarine.mjs. */
export const bundleStandaloneCli = (outDir: string, version: string): Promise<Set<string>> =>
  bundle('submarine', 'cli/index.ts', outDir, version, { standalone: true })

/** Builds the console that agents serve, and returns the names of the bundled packages. */
export async function bundleConsole(outDir: string): Promise<Set<string>> {
  const config = path.join(root, 'renderer/vite.config.ts')
  const result = await build({ configFile: config, logLevel: 'error', build: { outDir, emptyOutDir: true } })
  const fonts = ['@fontsource-variable/inter', '@fontsource-variable/jetbrains-mono']
  return packagesIn(result).union(new Set(fonts))
}

export { modules, root }
