import type { CudaCode } from '../../../../contract/index.ts'
import { vllmHostBytes } from '../../../../contract/serving/memory.ts'
import type { ServingRuntime, ServingRuntimeSettings } from '../../../../contract/serving/runtimes.ts'
import type { State } from '../../../state/state.ts'

const GiB = 1024 ** 3

const defaults: ServingRuntimeSettings = {
  description: '',
  image: null,
  gpu_image: null,
  environment: null,
  entrypoint: null,
  command: [],
  env: {},
  health_path: '/',
  protocols: [],
  formats: [],
  memory_factor: 1.2,
  memory_overhead: GiB,
  needs_gpu: false,
  partial_load: false,
}

const words = (line: string) => line.split(' ')

const code = (program: string, cuda: string, list: string) => ({ program, cuda, architectures: words(list) })

const gpuImages = {
  llama: 'ghcr.io/ggml-org/llama.cpp:server-cuda-b11960',
  vllm: 'vllm/vllm-openai:v0.36.0',
  triton: 'nvcr.io/nvidia/tritonserver:26.08-py3',
}

/** The CUDA code in each default image, by its name. It was read from the projects' sources, and has not run on a GPU. */
export const imageCode: ReadonlyMap<string, CudaCode> = new Map([
  // See CUDA_VERSION in .devops/cuda.Dockerfile, and the defaults in ggml/src/ggml-cuda/CMakeLists.txt.
  [
    gpuImages.llama,
    code(
      'llama.cpp b11960',
      '12.8',
      'compute_50 compute_61 compute_70 compute_75 compute_80 sm_86 sm_89 compute_90 sm_120a',
    ),
  ],
  // See torch_cuda_arch_list in docker/Dockerfile.
  [gpuImages.vllm, code('vLLM 0.36', '13.0', 'sm_75 sm_80 sm_86 sm_89 sm_90 sm_100 sm_110 sm_120')],
  // The backends differ, so these are only lower bounds: CUDA 13, and TRITON_MIN_COMPUTE_CAPABILITY in CMakeLists.txt.
  [gpuImages.triton, code('Triton 26.08', '13.0', 'compute_75')],
])

/** docs/guide/serving-runtimes.md describes each of them. */
export const builtInRuntimes = new Map(
  Object.entries<Partial<ServingRuntimeSettings>>({
    'llama.cpp': {
      description: 'Language models in GGUF format, on CPUs or GPUs',
      image: 'ghcr.io/ggml-org/llama.cpp:server-b11960',
      gpu_image: gpuImages.llama,
      // The official images have the program and its libraries in /app, which is in no search path.
      entrypoint: [
        '/bin/sh',
        '-c',
        'export PATH="$PATH:/app" LD_LIBRARY_PATH="${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}/app"; exec "$@"',
        'sh',
      ],
      command: words(
        'llama-server --model {model} --alias {name},{owner}/{name} --host {host} --port {port}',
      ),
      env: {
        // The default ignores a container's limit.
        LLAMA_ARG_THREADS: '{cpus}',
        // Each open connection occupies a thread, and the health check needs one too.
        LLAMA_ARG_THREADS_HTTP: '128',
        LLAMA_ARG_ENDPOINT_METRICS: '1',
        // /slots shows every caller the settings and progress of other callers' requests.
        LLAMA_ARG_ENDPOINT_SLOTS: '0',
      },
      health_path: '/health',
      protocols: ['openai'],
      formats: ['gguf'],
      memory_factor: 1,
      memory_overhead: GiB / 2,
      partial_load: true,
    },
    vllm: {
      description: 'Language models in Hugging Face format, on GPUs',
      image: gpuImages.vllm,
      entrypoint: [],
      command: words(
        'vllm serve {model} --served-model-name {name} {owner}/{name} --host {host} --port {port} --tensor-parallel-size {gpus} --max-model-len auto',
      ),
      env: { HF_HUB_OFFLINE: '1', VLLM_NO_USAGE_STATS: '1' },
      health_path: '/health',
      protocols: ['openai'],
      formats: ['transformers'],
      memory_factor: 1,
      memory_overhead: vllmHostBytes,
      needs_gpu: true,
    },
    transformers: {
      description: 'Transformers, sentence-transformers, timm and PEFT models, on CPUs or GPUs',
      command: words(
        'python3 {transformers_server} --host={host} --port={port} --name={name} --model={model} --gpus={gpus}',
      ),
      health_path: '/health',
      protocols: ['openai', 'mlflow'],
      formats: ['transformers'],
      memory_factor: 1.1,
      memory_overhead: 2 * GiB,
    },
    mlflow: {
      description: "Models saved by MLflow, with MLflow's scoring server",
      image: 'ghcr.io/mlflow/mlflow:v3.18.2-full',
      command: words(
        'mlflow models serve --model-uri {model} --env-manager local --host {host} --port {port}',
      ),
      env: { MLFLOW_DISABLE_TELEMETRY: 'true' },
      health_path: '/ping',
      protocols: ['mlflow'],
      formats: ['mlflow'],
    },
    triton: {
      description: 'Model repositories of NVIDIA Triton Inference Server',
      image: gpuImages.triton,
      command: words(
        'tritonserver --model-repository={model} --http-address={host} --http-port={port} --allow-grpc=false --allow-metrics=false',
      ),
      health_path: '/v2/health/ready',
      protocols: ['oip'],
      formats: ['triton'],
      memory_overhead: 2 * GiB,
    },
    python: {
      description: 'A Python script, or a scikit-learn, ONNX, Keras or TorchScript model',
      command: words(
        'python3 {python_server} --host={host} --port={port} --name={name} --model={model} --script={script}',
      ),
      health_path: '/health',
      protocols: ['mlflow', 'oip'],
      formats: ['onnx', 'sklearn', 'torchscript'],
    },
    container: { description: 'Any program that serves HTTP on a port', partial_load: true },
  }),
)

type Table = Pick<State, 'runtimes'>

/** Returns a runtime with an admin's changes, or undefined if there is none with this name. */
export function servingRuntimeOf({ runtimes }: Table, name: string): ServingRuntime | undefined {
  const builtIn = builtInRuntimes.get(name)
  const row = runtimes.get(name)
  if (!builtIn && !row) return undefined
  const origin = !row ? 'built-in' : builtIn ? 'edited' : 'added'
  return { name, origin, ...defaults, ...builtIn, ...row?.settings }
}

/** Returns all runtimes in the order in which they are tried for a model: the built-in ones, then the others by name. */
export const servingRuntimes = (state: Table): ServingRuntime[] =>
  [...new Set([...builtInRuntimes.keys(), ...[...state.runtimes.keys()].sort()])].flatMap(
    (name) => servingRuntimeOf(state, name) ?? [],
  )
