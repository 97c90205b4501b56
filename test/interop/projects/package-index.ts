// A lab's own package index (PEP 503), over plain HTTP.
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { builtBy, Project, pyproject } from './project.ts'

export class PackageIndex {
  /** The wheels and source archives that the index serves. */
  readonly directory: string
  url = ''
  /** The name of each file that was downloaded. */
  readonly downloads: string[] = []
  readonly #server = createServer((request, response) => this.#answer(request, response))
  readonly #login: string | undefined

  private constructor(directory: string, login: string | undefined) {
    this.directory = directory
    this.#login = login
  }

  /** With `login` (USER:PASSWORD), the index refuses requests without it. */
  static async start(directory: string, address: string, login?: string): Promise<PackageIndex> {
    const index = new PackageIndex(directory, login)
    mkdirSync(directory)
    await once(index.#server.listen(0, address), 'listening')
    index.url = `http://${address}:${(index.#server.address() as AddressInfo).port}/simple`
    return index
  }

  /** Adds a wheel with one module, whose `origin` is "NAME from the lab". */
  async addWheel(name: string, version: string, module = name.replaceAll('-', '_')): Promise<void> {
    const tool = { uv: { 'build-backend': { 'module-name': module } } }
    const project = await Project.create(path.dirname(this.directory), {
      'pyproject.toml': pyproject({ name, version }, { ...builtBy('uv'), tool }),
      [`src/${module}/__init__.py`]: `origin = "${name} from the lab"\n`,
    })
    await project.shell(`uv build --wheel --out-dir ${this.directory}`)
  }

  /** Adds a source archive whose setup.py imports `undeclared`. Its module's `built_with` is that package's version. */
  async addSource(name: string, undeclared: string): Promise<void> {
    const project = await Project.create(path.dirname(this.directory), {
      [`${name}-1.0/setup.py`]: `import ${undeclared}, importlib.metadata, pathlib, setuptools
pathlib.Path("${name}.py").write_text("built_with = %r" % importlib.metadata.version("${undeclared}"))
setuptools.setup(name="${name}", version="1.0", py_modules=["${name}"])
`,
    })
    await project.shell(`tar -czf ${this.directory}/${name}-1.0.tar.gz ${name}-1.0`)
  }

  stop(): void {
    this.#server.close().closeAllConnections()
  }

  #answer({ url = '', method, headers }: IncomingMessage, response: ServerResponse): ServerResponse {
    if (this.#login && headers.authorization !== `Basic ${btoa(this.#login)}`)
      return response.writeHead(401, { 'www-authenticate': 'Basic realm="index"' }).end()
    const name = path.basename(decodeURIComponent(url))
    const files = readdirSync(this.directory)
    const read = (file: string) => readFileSync(path.join(this.directory, file))
    if (files.includes(name)) {
      if (method === 'GET') this.downloads.push(name)
      return response.end(read(name))
    }
    const links = files
      .filter((file) => file.startsWith(`${name.replaceAll('-', '_')}-`))
      .map((file) => `<a href="/files/${file}#sha256=${hash('sha256', read(file))}">${file}</a>`)
    return response.writeHead(links.length ? 200 : 404, { 'content-type': 'text/html' }).end(links.join('\n'))
  }
}
