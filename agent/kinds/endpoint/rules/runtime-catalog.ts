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

/** docs/guide/serving-runtimes.md describes each of them. */
export const builtInRuntimes = new Map(
  Object.entries<Partial<ServingRuntimeSettings>>({
    'llama.cpp': {
      description: 'Language models in GGUF format, on CPUs or GPUs',
      image: 'ghcr.io/ggml-org/llama.cpp:server-b11960',
      gpu_image: 'ghcr.io/ggml-org/llama.cpp:server-cuda-b11960',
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
      image: 'vllm/vllm-openai:v0.36.0',
      entrypoint: [],
      command: words(
        'vllm serve {model} --served-model-name {name} {owner}/{name} --host {host} --port {port} --tensor-parallel-size {gpus} --max-model-len auto',
      ),
      env: { HF_HUB_OFFLINE: '1', VLLM_NO_USAGE_STATS: '1' },
      health_path: '/health',
      protocols: ['openai'],
      formats: ['transformers'],
      memory_factor: 1,
      memory_overhead: 6 * GiB,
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
      image: 'nvcr.io/nvidia/tritonserver:26.08-py3',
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
  const [builtIn, row] = [builtInRuntimes.get(name), runtimes.get(name)]
  if (!builtIn && !row) return undefined
  const origin = !row ? 'built-in' : builtIn ? 'edited' : 'added'
  return { name, origin, ...defaults, ...builtIn, ...row?.settings }
}

/** Returns all runtimes in the order in which they are tried for a model: the built-in ones, then the others by name. */
export const servingRuntimes = (state: Table): ServingRuntime[] =>
  [...new Set([...builtInRuntimes.keys(), ...[...state.runtimes.keys()].sort()])].flatMap(
    (name) => servingRuntimeOf(state, name) ?? [],
  )
