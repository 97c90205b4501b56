// The project's own lint rules. `npm run lint` runs them before ESLint and Prettier.
import { existsSync, globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { checkImports } from './imports.ts'
import { checkLinks } from './links.ts'
import { checkPackedCode } from './packed-code.ts'
import { checkPrettierIgnore } from './prettier-ignore.ts'
import { checkTerms } from './terms.ts'

const root = path.join(import.meta.dirname, '../..')
const generated = new Set(['node_modules', 'dist', 'out', 'coverage'])
const files = globSync('**/*.{ts,js,svelte,css,md}', {
  cwd: root,
  exclude: (file) => generated.has(path.basename(file)),
})
const sources = new Map(
  files.sort().map((file) => [file.replaceAll(path.sep, '/'), readFileSync(path.join(root, file), 'utf8')]),
)

const findings = [checkImports, checkPackedCode, checkPrettierIgnore, checkTerms].flatMap((check) =>
  check(sources),
)
findings.push(...checkLinks(sources, (file) => existsSync(path.join(root, file))))
for (const { file, line, message } of findings) console.error(`${file}:${line}: ${message}`)
if (findings.length > 0) process.exitCode = 1
