import path from 'node:path'
import { isWithin } from '../../../../contract/index.ts'
import type { Message } from '../../../../contract/messages/catalog.ts'
import { message } from '../../../../contract/messages/cluster.ts'
import type { CodeFiles } from './code-files.ts'
import type { Input } from '../../../../contract/workload/inputs.ts'
import { skippedHint, type Upload, windowsPathHint } from './missing-files.ts'
import { aptPackages, notFromApt, notOnPypi, ownModules, pythonPackages } from './package-names.ts'
import { batchHint } from './batch-commands.ts'
import { gpuErrorCause, isGpuError, type TaskGpus } from '../../attempt/gpu-errors.ts'

export interface Failure extends TaskGpus {
  /** The final error with secrets masked, or "" if there is none. */
  readonly error: string
  /** The last lines of the log. They are not masked, so a hint must not quote them. */
  readonly log: readonly string[]
  readonly exitCode: number | null
  /** The imported modules that are not installed, if the task has listed them. */
  readonly missingModules?: readonly string[]
  readonly inputs?: readonly Input[] | undefined
  /** Lists the task's code. Most failures do not need it. */
  readonly code: () => Promise<CodeFiles>
  readonly upload?: () => Promise<Upload>
}

const fullSharedMemory =
  /(?:out of|insufficient) shared memory|worker .* signal: Bus error|(?:write to|for) file <\/torch_|creating shared memory segment|No space left on device: '\/dev\/shm/
const cudaOutOfMemory =
  /CUDA (?:error: )?out of memory|CUDA_ERROR_OUT_OF_MEMORY|cudaErrorMemoryAllocation|cudaMalloc failed|CU(?:BLAS|DNN)_STATUS_ALLOC_FAILED/
/** TensorFlow and JAX use the same words for the host's memory. */
const deviceOutOfMemory = /OOM when allocating tensor.*GPU|RESOURCE.EXHAUSTED: Out of memory/i
const noCompiler = /Failed to find C compiler|No working C\+\+ compiler found/
const compilerFailed = /CalledProcessError|CppCompileError|Python\.h/
const noCuda = /No CUDA GPUs|is_available\(\) is False|no GPUs found|No supported gpu backend/
/** The errors of bash, dash and tini for a program such as `SEED=1`. */
const variableAsCommand =
  /(?:: |exec )[A-Za-z_]\w*=\S*(?:: (?:command )?not found|(?: failed)?: No such file)/
const needsHubLogin =
  /GatedRepoError|LocalTokenNotFoundError|access (a )?gated repo|Access to (model|dataset) \S+ is restricted|is a gated dataset|pass a token having permission/

/** Returns advice for a failure, or undefined unless its cause is one of the known ones. */
export async function hintFor(failure: Failure): Promise<Message | undefined> {
  const { error, log, hasGpu } = failure
  const skipped = failure.upload && (await skippedHint(error, failure.upload))
  if (skipped) return skipped
  // The launcher's own error follows this line.
  if (log.some((line) => line.includes('SeparateRunError: '))) return message('hint.separate_run')
  // These errors have several lines.
  if ([error, ...log.slice(-5)].some((line) => needsHubLogin.test(line))) return message('hint.hub_login')
  const module = /No module named '?([\w.]{1,100})(?:'|$)/.exec(error)?.[1]
  if (module) {
    const { python } = await failure.code()
    return packagesHint(module, failure.missingModules ?? [], python) ?? moduleHint(module, python)
  }
  const library = /(?<![\w/])(lib[\w.+-]{1,100}): cannot open shared object file: No such/.exec(error)?.[1]
  if (library) return libraryHint(library, hasGpu)
  if (failure.exitCode === 127 && variableAsCommand.test(error)) return message('hint.variable_as_command')
  if (fullSharedMemory.test(error)) return message('hint.shared_memory')
  if (cudaOutOfMemory.test(error) || (hasGpu && deviceOutOfMemory.test(error)))
    return message(failure.hasShare ? 'hint.gpu_share' : 'hint.gpu_memory')
  if (noCompiler.test(error)) return message('hint.compiler')
  if (compilerFailed.test(error) && log.some((line) => line.includes('Python.h: No such file')))
    return message('hint.python_headers')
  // PyTorch may only warn about the real cause, and fail later.
  const gpuLine = noCuda.test(error) ? (log.find(isGpuError) ?? error) : error
  const gpuCause = gpuErrorCause(gpuLine, failure)
  if (gpuCause) return gpuCause
  return batchHint(error) ?? readOnlyHint(failure) ?? (await crlfHint(failure)) ?? windowsPathHint(error)
}

/** `torch.save` names only the file, and safetensors only the cause. */
function readOnlyHint({ error, inputs = [] }: Failure): Message | undefined {
  if (!/Read-only file system|File \S+ cannot be opened/i.test(error)) return undefined
  const paths = error.split(/[\s'"‘’:]+/).map((word) => path.posix.resolve('/code', word))
  const input = /[/'‘]|cannot be opened/.test(error.replace('I/O', ''))
    ? inputs.find(({ target }) => paths.some((one) => isWithin(one, target)))
    : inputs[0]
  return input && message('hint.read_only_input', { id: input.experiment })
}

/** Returns one hint for several missing packages, unless the module that failed is not one of them. */
function packagesHint(
  failed: string,
  missing: readonly string[],
  files: readonly string[],
): Message | undefined {
  const isOwn = (module: string) => ownModules.test(module) || !!importRoot(module, files)
  const modules = missing.filter((module) => pythonPackages.has(module) || !isOwn(module))
  const installable = modules.filter((module) => !notOnPypi.test(module))
  if (modules.length < 2 || !modules.includes(failed) || !installable.length) return undefined
  const packages = new Set(installable.map((module) => pythonPackages.get(module) ?? module))
  return message('hint.packages', {
    modules: modules.join(', '),
    options: [...packages].map((name) => `--with ${name}`).join(' '),
    guessed: installable.filter((module) => !pythonPackages.has(module)).join(', '),
    others: modules.filter((module) => notOnPypi.test(module)).join(', '),
  })
}

function moduleHint(module: string, files: readonly string[]): Message | undefined {
  const [top = ''] = module.split('.')
  const name = pythonPackages.get(module)
  if (name) return message('hint.package', { name })
  const directory = importRoot(module, files)
  if (directory) return message('hint.python_path', { module, directory })
  if (ownModules.test(top) || importRoot(top, files)) return message('hint.own_module', { module })
  // With a dot, the package is installed, but in a version without this part.
  return module !== top || notOnPypi.test(top) ? undefined : message('hint.module', { module })
}

/** Returns the directory from which a module of the code can be imported. A part of another package does not count. */
function importRoot(module: string, files: readonly string[]): string | undefined {
  const all = new Set(files.map((file) => `/code/${file}`))
  const pattern = new RegExp(`^(/code.*?)/${module.replaceAll('.', '/')}(?:/\\w+)?\\.py$`)
  return [...all]
    .flatMap((file) => pattern.exec(file)?.[1] ?? [])
    .filter((root) => /^\/code(\/src)?$/.test(root) || (root.length < 200 && !all.has(`${root}/__init__.py`)))
    .sort((a, b) => a.length - b.length)[0]
}

function libraryHint(library: string, hasGpu: boolean): Message | undefined {
  if (/^lib(cuda|nvidia-ml)\.so/.test(library) && !hasGpu) return message('hint.no_gpu')
  const name = aptPackages.get(library)
  if (name) return message('hint.apt', { name })
  return notFromApt.test(library) ? undefined : message('hint.library', { library })
}

/** The kernel reports a `#!` line with CRLF as a missing file, so only the script itself shows the cause. */
async function crlfHint({ error, exitCode, code }: Failure): Promise<Message | undefined> {
  if (/^[\w.]+(Error|Exception)\b/.test(error)) return undefined
  const isShown = /\\r['’]|\^M: /.test(error)
  const isNotStarted = exitCode === 126 || exitCode === 127
  if (!isShown && !isNotStarted && exitCode !== 2) return undefined
  // Python reads CRLF without trouble, unless the file is run through its `#!` line.
  const isCause = (file: string) =>
    !file.endsWith('.py') ||
    (isNotStarted && (isShown || error.includes(file.slice(file.lastIndexOf('/') + 1))))
  const file = (await code()).crlf.find(isCause)
  return file || isShown ? message('hint.crlf', { file: file?.slice(0, 200) ?? null }) : undefined
}
