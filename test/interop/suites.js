// Finds the interop suites: every directory here is one.
//
// A suite's suite.json has these fields:
//   description   one line for the list of suites
//   quick         true if CI runs the suite for every change (about a minute at most)
//   covers        prefixes of the paths for which `.ci/full --changed` runs the suite
//   debian        the Debian packages to install first
//   console       true if the suite needs the built console
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

const directory = path.dirname(fileURLToPath(import.meta.url))

export function readSuites() {
  return readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => {
      const file = path.join(directory, name, 'suite.json')
      return { ...(existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {}), name }
    })
}

/**
 * Splits `[NAME…] [--quick] [Vitest options…]` into the chosen suites and the arguments for Vitest. The name
 * `SUITE.FILE` selects only FILE.test.ts.
 * Throws an error that lists the suites if a name is unknown.
 */
export function chooseSuites(args) {
  const all = readSuites()
  const others = args.filter((arg) => arg !== '--quick')
  const firstOption = others.findIndex((arg) => arg.startsWith('-'))
  const names = firstOption < 0 ? others : others.slice(0, firstOption)
  const filterOf = (name) => (name.includes('.') ? `${name.replace('.', '/')}.test.ts` : `${name}/`)
  const unknown = names.find((name) => !existsSync(path.join(directory, filterOf(name))))
  if (unknown !== undefined) {
    const list = all.map(({ name, description = '' }) => `  ${name.padEnd(14)}${description}`)
    throw new Error(`Interop suite ${unknown} not found. The suites are:\n${list.join('\n')}`)
  }
  const quick = args.includes('--quick')
  const everything = names.length === 0 && !quick
  const unnamed = all.filter((suite) => everything || (quick && suite.quick))
  const filters = [...names, ...unnamed.map(({ name }) => name)].map(filterOf)
  return {
    suites: all.filter(({ name }) => filters.some((filter) => filter.startsWith(`${name}/`))),
    rest: [...filters.map((filter) => `test/interop/${filter}`), ...others.slice(names.length)],
  }
}
