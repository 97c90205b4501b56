import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { create } from 'tar'
import ts from 'typescript'

const root = path.resolve(import.meta.dirname, '../..')
const name = 'submarine-client'
const entry = 'sdk/typescript/index'
const node = '>=26'

interface RootManifest {
  readonly version: string
  readonly license: string
  readonly dependencies: Readonly<Record<string, string>>
}

const COMPILER: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2024,
  lib: ['lib.esnext.d.ts'],
  module: ts.ModuleKind.NodeNext,
  moduleResolution: ts.ModuleResolutionKind.NodeNext,
  types: ['node'],
  strict: true,
  noUncheckedIndexedAccess: true,
  verbatimModuleSyntax: true,
  erasableSyntaxOnly: true,
  rewriteRelativeImportExtensions: true,
  declaration: true,
  skipLibCheck: true,
  newLine: ts.NewLineKind.LineFeed,
}

/**
 * Builds `submarine-client-VERSION.tgz` in `outDir` and returns its path. It includes only the modules that the entry point
 * imports, so no tests or test support. The build is reproducible.
 */
export async function packageClient(outDir: string): Promise<string> {
  const { version, license, dependencies } = JSON.parse(
    await readFile(path.join(root, 'package.json'), 'utf8'),
  ) as RootManifest
  const manifest = {
    name,
    version,
    description: 'A typed client for the API of a Submarine cluster.',
    license,
    keywords: ['submarine', 'machine-learning', 'experiment-tracking'],
    type: 'module',
    sideEffects: false,
    exports: {
      '.': { types: `./lib/${entry}.d.ts`, default: `./lib/${entry}.js` },
      './package.json': './package.json',
    },
    types: `./lib/${entry}.d.ts`,
    engines: { node },
    dependencies: Object.fromEntries(['eventsource-parser', 'zod'].map((one) => [one, dependencies[one]])),
    // The type declarations use Node's Buffer and streams. JavaScript users do not need these types.
    peerDependencies: { '@types/node': node },
    peerDependenciesMeta: { '@types/node': { optional: true } },
  }
  const staging = path.join(outDir, name)
  await rm(staging, { recursive: true, force: true })
  await mkdir(path.join(staging, 'package'), { recursive: true })
  compile(path.join(staging, 'package/lib'))
  await writeFile(path.join(staging, 'package/package.json'), JSON.stringify(manifest, null, 2) + '\n')
  await cp(path.join(root, 'docs/guide/typescript-client.md'), path.join(staging, 'package/README.md'))
  await cp(path.join(root, 'LICENSE'), path.join(staging, 'package/LICENSE'))
  const file = path.join(outDir, `${name}-${version}.tgz`)
  await pack(staging, file)
  await rm(staging, { recursive: true })
  return file
}

/** Compiles with TypeScript, which only removes types and rewrites import extensions to `.js`. */
function compile(outDir: string): void {
  const program = ts.createProgram([path.join(root, `${entry}.ts`)], {
    ...COMPILER,
    rootDir: root,
    outDir,
  })
  const { diagnostics, emitSkipped } = program.emit()
  const errors = [...ts.getPreEmitDiagnostics(program), ...diagnostics]
  if (errors.length === 0 && !emitSkipped) return
  const text = ts.formatDiagnostics(errors, {
    getCanonicalFileName: (name) => name,
    getCurrentDirectory: () => root,
    getNewLine: () => '\n',
  })
  throw new Error(`${name} does not compile as a package:\n${text}`)
}

/** Creates a reproducible archive, with sorted names and normalized owners, times and modes. */
async function pack(staging: string, file: string): Promise<void> {
  const names = ts.sys.readDirectory(path.join(staging, 'package')).sort()
  await create(
    {
      file,
      cwd: staging,
      gzip: { level: 9 },
      portable: true,
      noDirRecurse: true,
      mtime: new Date('1985-10-26T08:15:00Z'),
      onWriteEntry: (entry) => {
        entry.mode = 0o644
      },
    },
    names.map((name) => path.relative(staging, name)),
  )
}

if (import.meta.main) {
  const file = await packageClient(path.join(root, 'dist'))
  console.log(path.relative(process.cwd(), file))
}
