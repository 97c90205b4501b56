// Submits a job to the real services, and runs the build that they create with the real uv, but without a container.
import { execFile, execFileSync } from 'node:child_process'
import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { admin, World } from '../../../agent/api/testing/world.ts'
import { createServices } from '../../../agent/compose/services.ts'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { buildsOf } from '../../../agent/state/core/references.ts'
import { actorName, type Gpu } from '../../../contract/index.ts'
import { gpuDrivers, gpuModels } from '../../docker/gpu-host.ts'

export const exec = promisify(execFile)
export type Host = readonly [keyof typeof gpuModels, keyof typeof gpuDrivers]

export interface Job {
  readonly files?: Record<string, string>
  /** More fields of the spec. */
  readonly fields?: object
}

/** Returns the variables of the job's package build, on a cluster with this one host. */
export async function buildVariables([model, driver]: Host, { files = {}, fields }: Job) {
  const world = await World.create(1)
  const services = createServices(world.deps())
  try {
    const { name, capability } = gpuModels[model]
    const { version, cuda } = gpuDrivers[driver]
    const gpu: Gpu = {
      uuid: 'a',
      index: 0,
      vendor: 'nvidia',
      model: name,
      memory: null,
      driver: version,
      cuda,
    }
    world.report('node-1', {
      state_level: 4,
      gpus: [{ ...gpu, compute_capability: capability }],
      gpuIds: ['a'],
    })
    const code = { upload: world.uploadTree({ 'train.py': '', ...files }, actorName(admin)) }
    const job = {
      name: 'x',
      command: 'python train.py',
      environment: { image: 'python' },
      resources: 'gpu=1',
    }
    const { spec } = await services.experiments.create(admin, { ...job, code, ...fields }, { dryRun: false })
    return world.log.state.workloads.get(buildsOf(spec)[0] ?? '')?.spec.roles['build']?.env ?? {}
  } finally {
    await services.close()
    await world.close()
  }
}

/** Returns a Python without packages, which stands for that of an image. */
export function createImage(directory: string): string {
  execFileSync('python3', ['-m', 'venv', '--without-pip', directory])
  return path.join(directory, 'bin/python3')
}

export interface Place {
  /** A temporary directory, which also gets uv's cache. */
  readonly root: string
  readonly python: string
  readonly env: Record<string, string>
  /** The directory of an earlier build to start from. */
  readonly earlier?: string
}

/** Returns the installed versions by name, and the notes that tasks print. Rejects with the exit code of a failure. */
export async function build(host: Host, job: Job, { root, python, env: more, earlier }: Place) {
  const directory = earlier ?? (await mkdtemp(path.join(root, 'build-')))
  const code = path.join(directory, 'code')
  const prefix = path.join(directory, 'project')
  await mkdir(code, { recursive: true })
  await mkdir(path.join(prefix, '.build'), { recursive: true })
  for (const [file, text] of Object.entries(job.files ?? {})) {
    await mkdir(path.dirname(path.join(code, file)), { recursive: true })
    await writeFile(path.join(code, file), text)
  }
  const variables = await buildVariables(host, job)
  const plan = JSON.parse(variables['KERNEL_PROJECT']?.replaceAll('/code/', `${code}/`) ?? '') as {
    files?: string[]
  }
  const files = plan.files?.map((file) => path.join(code, file)) ?? []
  const env = {
    ...process.env,
    ...variables,
    KERNEL_PROJECT: JSON.stringify({ ...plan, files, directory: code }),
    KERNEL_PREFIX: prefix,
    KERNEL_REQUEST: '',
    KERNEL_IMAGE_PYTHON: python,
    UV_CACHE_DIR: path.join(root, 'cache'),
    UV_PYTHON_DOWNLOADS: 'never',
    NO_COLOR: '1',
    ...more,
  }
  const steps = path.join(shippedFiles.tools.builds, 'kernel_build')
  const args = ['-B', path.join(import.meta.dirname, 'run_build.py'), steps, shippedFiles.uv]
  const { stdout } = await exec(python, args, { env }).catch((error: Error & { stdout: string }) => {
    throw Object.assign(error, { message: error.message + error.stdout })
  })
  const read = (file: string) => readFile(path.join(prefix, file), 'utf8').catch(() => '')
  const pins = (await read('kernel.lock.yml')).matchAll(/- "([\w-]+)==(.*)"/g)
  const versions = Object.fromEntries(pins.map(([, name = '', version = '']) => [name, version]))
  await writeFile(path.join(prefix, 'kernel.lock.yml'), '')
  return { directory, versions, stdout, notes: (await read('.submarine/warnings')).trim() }
}
