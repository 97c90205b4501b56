// Bundles the desktop app into main/out: index.js for the main process, preload.cjs for the bridge.
import { cp, rm } from 'node:fs/promises'
import { builtinModules } from 'node:module'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'vite'

const here = path.dirname(fileURLToPath(import.meta.url))
const builtins = [...builtinModules, ...builtinModules.map((name) => `node:${name}`)]

/** Leaves out the optional native modules of ssh2, so that the bundle is the same on every machine. */
const noBindings = {
  name: 'no-bindings',
  enforce: 'pre',
  resolveId: (source) => (source.endsWith('.node') ? '\0no-binding' : null),
  load: (id) => (id === '\0no-binding' ? `throw new Error('not part of the app')` : null),
}

/** Bundles an entry point with all its imports, except Electron and Node's own modules. */
function bundle(entry, output, outDir) {
  return build({
    configFile: false,
    root: here,
    publicDir: false,
    logLevel: 'warn',
    plugins: [noBindings],
    // CommonJS packages use these.
    define: { __dirname: 'import.meta.dirname', __filename: 'import.meta.filename' },
    ssr: { noExternal: true },
    build: {
      ssr: true,
      outDir,
      emptyOutDir: false,
      target: 'node24',
      minify: false,
      rolldownOptions: {
        input: path.join(here, entry),
        external: ['electron', ...builtins],
        output: { ...output, codeSplitting: false },
      },
    },
  })
}

export async function buildDesktop(outDir = path.join(here, 'out')) {
  await rm(outDir, { recursive: true, force: true })
  await bundle('index.ts', { format: 'es', entryFileNames: 'index.js' }, outDir)
  // A sandboxed preload script must be a single CommonJS file.
  await bundle('electron/preload.ts', { format: 'cjs', entryFileNames: 'preload.cjs' }, outDir)
  await cp(path.join(here, '../resources/icons/tray.png'), path.join(outDir, 'tray.png'))
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await buildDesktop()
