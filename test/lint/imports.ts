// Finds import cycles and imports that cross layers. Unlike ESLint's and dependency-cruiser's cycle checks, it sees
// type-only imports in every kind of file, Svelte components included.
import path from 'node:path/posix'
import ts from 'typescript'
import { directories, layers, upwardImports } from './layers.ts'
import { type Finding, isTestCode, lineAt, type Sources } from './sources.ts'

interface Import {
  readonly target: string
  readonly line: number
}

type Graph = ReadonlyMap<string, readonly Import[]>

/** Returns every import that breaks the rules of `layers.ts`, and the import that closes each cycle. */
export function checkImports(sources: Sources): Finding[] {
  const graph: Graph = new Map(
    [...sources]
      .filter(([file]) => /\.(ts|js|svelte)$/.test(file))
      .map(([file, text]) => [file, importsOf(file, text)]),
  )
  return [...cyclesIn(graph), ...violationsIn(graph)]
}

function importsOf(file: string, text: string): Import[] {
  const scripts = file.endsWith('.svelte')
    ? [...text.matchAll(/(?<=<script\b[^\n]*>\n).*?(?=<\/script>)/gs)].map(
        (match) => [match[0], match.index] as const,
      )
    : [[text, 0] as const]
  return scripts.flatMap(([code, offset]) =>
    ts
      .preProcessFile(code, true, true)
      .importedFiles.filter(({ fileName }) => fileName.startsWith('.'))
      .map(({ fileName, pos }) => ({
        target: path.join(path.dirname(file), fileName),
        line: lineAt(text, offset + pos),
      })),
  )
}

function cyclesIn(graph: Graph): Finding[] {
  const findings: Finding[] = []
  const visited = new Set<string>()
  const trail: string[] = []
  const visit = (file: string) => {
    if (visited.has(file)) return
    visited.add(file)
    trail.push(file)
    for (const { target, line } of graph.get(file) ?? []) {
      const start = trail.indexOf(target)
      // A recursive Svelte component imports itself.
      if (start < 0 || target === file) visit(target)
      else
        findings.push({ file, line, message: `Import cycle: ${[file, ...trail.slice(start)].join(' -> ')}` })
    }
    trail.pop()
  }
  for (const file of graph.keys()) visit(file)
  return findings
}

function violationsIn(graph: Graph): Finding[] {
  return [...graph].flatMap(([file, imports]) => {
    const directory = directoryOf(file)
    if (!(directory in directories) || file.endsWith('.test.ts')) return []
    if (!isTestCode(file) && layeredParents(file).some((parent) => !layerOf(file, parent)))
      return [{ file, line: 1, message: 'This file belongs to no layer. Add it to test/lint/layers.ts.' }]
    return imports.flatMap(({ target, line }) => {
      const message = violation(file, target)
      return message ? [{ file, line, message: `${message} See test/lint/layers.ts.` }] : []
    })
  })
}

function violation(file: string, target: string): string | undefined {
  const directory = directoryOf(file)
  if (directoryOf(target) !== directory) {
    const allowed = ['package.json', ...(directories[directory] ?? [])]
    return allowed.some((prefix) => target.startsWith(prefix))
      ? undefined
      : `${directory} must not import ${target}.`
  }
  if (upwardImports[file] === target) return undefined
  for (const parent of layeredParents(file).filter((one) => target.startsWith(one))) {
    const from = layerOf(file, parent)
    const to = layerOf(target, parent)
    if (!from || from === to || (to && from.mayImport.includes(to.name))) continue
    return `The ${from.name} layer must not import ${target} (${to ? `${to.name} layer` : 'no layer'}).`
  }
  return undefined
}

const layeredParents = (file: string) => Object.keys(layers).filter((parent) => file.startsWith(parent))

const directoryOf = (file: string) => file.slice(0, file.indexOf('/') + 1)

const compiled = Object.entries(layers).flatMap(([directory, rows]) =>
  rows.map(([name, paths, mayImport]) => ({
    directory,
    name,
    mayImport: mayImport.split(' '),
    pattern: new RegExp(
      `^${directory}(${paths.replaceAll('.', '\\.').replaceAll('*', '[^/]*').replaceAll(' ', '|')})`,
    ),
  })),
)

const layerOf = (file: string, parent: string) =>
  isTestCode(file)
    ? undefined
    : compiled.find(({ directory, pattern }) => directory === parent && pattern.test(file))
