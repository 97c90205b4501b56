// All suites. An interop suite names the paths that it covers in its own suite.json.
import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { extended, system } from '../../vitest.config.ts'
import { readSuites } from '../interop/suites.js'
import { gate } from './gate.ts'

export const root = path.join(import.meta.dirname, '../..')
export const reportFile = 'docs/compatibility.md'

export interface Suite {
  readonly name: string
  readonly kind: 'gate' | 'compatibility'
  /** A line for Bash. */
  readonly command: string
  /** The suite's own files and directories. This list and the next are empty for a suite that checks everything. */
  readonly files: readonly string[]
  /** Prefixes of the product's paths whose changes the suite should check. */
  readonly covers: readonly string[]
}

const find = (patterns: string | string[]) => globSync(patterns, { cwd: root }).sort()
const words = (text: string) => text.trim().split(/\s+/)

/** The files of the system tier that .ci/run skips, wholly or in part. */
export const slowSystemTests = [
  ...new Set([
    ...find(extended),
    ...find(['test/!(interop|unit)/**/*.test.ts', '!(node_modules)/**/*.system.test.ts']).filter((file) =>
      /needs\.fullRun|SUBMARINE_TEST_QUICK/.test(readFileSync(path.join(root, file), 'utf8')),
    ),
  ]),
]

/** A slow system test belongs to the first group with a pattern that matches it. */
const groups: Record<string, { tests: string; covers: string }> = {
  recovery: {
    tests: `test/cluster/{crash,durability,host-crash,loss,outputs,recovery,replicas}.* test/docker/no-leader.*
      test/e2e/retention.*`,
    covers: `agent/recovery/ agent/store/ agent/cluster/ agent/cluster-interface/ agent/controllers/node-watch/ agent/node/outputs/
      agent/node/watch/lease/ raft/storage/`,
  },
  remote: {
    tests: 'test/cluster/remote* test/e2e/computes.*',
    covers: `agent/submitters/ agent/kinds/compute/ agent/controllers/remote agent/node/runtimes/remote/
      agent/node/environment/ agent/node/launch/ container/remote/ renderer/kinds/compute/`,
  },
  endpoints: {
    tests: 'test/cluster/{gateway,serve}.*',
    covers: 'agent/gateway/ agent/kinds/endpoint/ cli/commands/serving/',
  },
  network: {
    tests: 'test/cluster/{addresses,host-names}.*',
    covers: 'agent/peers/ agent/pki/ agent/net/',
  },
  cluster: {
    tests: 'test/cluster/** cli/mirror/*',
    covers: `agent/cluster/ agent/cluster-interface/ agent/compose/ agent/controllers/ agent/peers/ agent/pki/ agent/net/ agent/gateway/
      agent/tracking/ agent/kinds/endpoint/ agent/kinds/schedule/ agent/api/cluster/ agent/api/workloads/
      agent/node/runtimes/process/ cli/commands/cluster/ cli/code-upload/ cli/mirror/ cli/transfer/ client/ sdk/python/`,
  },
  images: {
    tests: 'test/docker/{base-image,engine,image-archives,images,usual-images}.*',
    covers: 'agent/kinds/images/ agent/node/launch/ agent/node/runtimes/docker/',
  },
  containers: {
    tests: 'test/docker/**',
    covers: `agent/node/ agent/kinds/images/ agent/kinds/shells/ agent/kinds/volume/ agent/kinds/model/ container/task/
      cli/commands/experiments/ cli/copy/`,
  },
  isolation: {
    tests: 'test/isolation/** test/e2e/{security,tenants}.*',
    covers: `agent/node/host/disk/ agent/node/host/mounts/ agent/node/watch/ agent/node/outputs/
      agent/node/runtimes/docker/ agent/node/image-build/ agent/store/trees/ agent/net/ agent/http/pace.ts`,
  },
  demo: { tests: 'test/e2e/demo.* resources/demo/*', covers: 'resources/demo/' },
  desktop: {
    tests: 'test/e2e/desktop/**',
    covers: `main/ client/ renderer/pages/connect/ renderer/pages/hosts/ resources/console-package/ electron-builder.yml`,
  },
  console: { tests: 'test/e2e/**', covers: 'renderer/ agent/http/static agent/http/listeners agent/pki/' },
  mini: { tests: 'test/packaging/mini.*', covers: 'resources/mini/ resources/agent-package/' },
  packaging: {
    tests: 'test/packaging/**',
    covers: `agent/upgrade/ agent/daemon/ agent/state/ agent/store/data-directory/ resources/agent-package/`,
  },
  onboarding: { tests: 'test/onboarding/**', covers: 'onboarding/ cli/hosts/ resources/agent-package/' },
  chaos: {
    tests: 'test/chaos/**',
    covers: `raft/ agent/cluster/ agent/cluster-interface/ agent/controllers/ agent/scheduler/ agent/plan-loop/ agent/state/ agent/store/ agent/time/
      agent/node/reconcile agent/node/task-runner agent/node/watch/lease/`,
  },
  bench: { tests: 'test/bench/**', covers: 'bench/' },
}

const groupOf = (file: string) =>
  Object.entries(groups).find(([, { tests }]) =>
    words(tests).some((pattern) => path.matchesGlob(file, pattern)),
  )?.[0]

/** The system files of .ci/run, without those that another suite of the gate runs whole. */
const otherSystemTests = globSync(system, { cwd: root, exclude: extended })
  .filter((file) => !slowSystemTests.includes(file) || !gate.includes(groupOf(file) ?? ''))
  .sort()

const step = (name: string, command: string) => ({ name, command, files: [], covers: [] })

/** Returns a suite for each file that the gate takes out of an interop suite, and one for the other files. */
function splitInterop({ name, covers = [] }: { name: string; covers?: string[] }) {
  const directory = `test/interop/${name}/`
  const fileOf = (part: string) => `test/interop/${part.replace('.', '/')}.test.ts`
  const all = find(`${directory}**/*.test.ts`)
  const parts = all.map((file) => `${name}.${path.basename(file, '.test.ts')}`)
  const taken = parts.filter((part) => gate.includes(part))
  const rest = parts.filter((part) => !gate.includes(part))
  const suite = (title: string, selected: string[]) => ({
    name: title,
    command: `npm run test:interop -- ${taken.length ? selected.join(' ') : name}`,
    files: [directory, ...selected.map(fileOf)],
    covers,
  })
  return [...taken.map((part) => suite(part, [part])), suite(name, rest)]
}

const defined: Omit<Suite, 'kind'>[] = [
  step('lint', 'npm run lint'),
  step('types', 'npm run types'),
  step('unit', 'npm test'),
  step('system', `SUBMARINE_TEST_QUICK=1 npm run test:system -- ${otherSystemTests.join(' ')}`),
  step('quick-interop', 'npm run test:interop -- --quick'),
  step('typed-eslint', 'LINT_FULL=1 npm run lint:eslint'),
  ...Object.entries(groups).map(([name, group]) => {
    const files = slowSystemTests.filter((file) => groupOf(file) === name)
    return { name, command: `npm run test:system -- ${files.join(' ')}`, files, covers: words(group.covers) }
  }),
  {
    name: 'oldest-docker',
    command: 'SUBMARINE_TEST_DOCKER=installed npm run test:system -- test/docker/ test/isolation/',
    files: find('test/{docker,isolation}/*.test.ts'),
    covers: ['agent/node/runtimes/docker/', 'agent/node/image-build/', 'agent/node/host/docker-engine'],
  },
  {
    name: 'proofs',
    command: 'npm run test:proofs',
    files: find('test/proofs/*.test.ts'),
    covers: [
      'raft/',
      'agent/scheduler/',
      'agent/plan-loop/',
      'agent/state/scheduling/',
      'agent/state/tasks/',
      'agent/state/quotas/',
      'agent/controllers/node-watch/',
    ],
  },
  {
    name: 'electron',
    command: 'npm run smoke:electron',
    files: find('test/electron/*.test.ts'),
    covers: ['main/', 'resources/console-package/'],
  },
  ...readSuites().flatMap(splitInterop),
]

/** The gate's suites in its order, and then all others. */
export const suites: readonly Suite[] = [
  ...gate.map((name): Suite => {
    const suite = defined.find((one) => one.name === name)
    if (!suite) throw new Error(`Suite ${name} not found. Correct test/full/gate.ts.`)
    return { ...suite, kind: 'gate' }
  }),
  ...defined
    .filter(({ name }) => !gate.includes(name))
    .map((suite): Suite => ({ ...suite, kind: 'compatibility' })),
]
