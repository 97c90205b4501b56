import { formatBytes } from '../grammar/bytes.ts'
import { counted } from '../grammar/counted.ts'
import { templates } from './catalog.ts'
import { type Args, listed, listedZh } from './format.ts'

const eightBits = '`-- --cache-type-k q8_0 --cache-type-v q8_0`'

/** Notes on the memory and the GPUs of an endpoint's replicas. */
export const sizing = templates({
  'sizing.on_cpus': [
    ({ advice }: Args<'advice'>) => `This model runs on CPUs, which is slow. ${advice}`,
    ({ advice }) => `此模型在 CPU 上运行，速度较慢。${advice}`,
  ],
  'sizing.gpus': [
    ({ gpus, model, bytes }: Args<'model', 'gpus' | 'bytes'>) =>
      `${counted(gpus, 'GPU')} (${model}, ${formatBytes(bytes)}) would hold it: use --gpu ${gpus}.`,
    ({ gpus, model, bytes }) =>
      `${gpus} 个 GPU（${model}，${formatBytes(bytes)}）即可容纳：请使用 --gpu ${gpus}。`,
  ],
  'sizing.too_few_gpus': [
    ({ gpus, bytes }: Args<never, 'gpus' | 'bytes'>) =>
      `About ${gpus} GPUs of ${formatBytes(bytes)} would hold it, but no node has that many.`,
    ({ gpus, bytes }) => `约需 ${gpus} 个 ${formatBytes(bytes)} 的 GPU 才能容纳，但没有节点拥有这么多。`,
  ],
  'sizing.short_context': [
    ({ context, full, canQuantize }: Args<never, 'context' | 'full'> & { canQuantize: boolean }) =>
      `Memory limits the context to ${context} of the model's ${full} tokens.${canQuantize ? ` An 8-bit KV cache holds almost twice as many: add ${eightBits}.` : ''}`,
    ({ context, full, canQuantize }) =>
      `受内存限制，上下文为 ${context} 个 token（模型支持 ${full} 个）。${canQuantize ? `8 位 KV 缓存可容纳近两倍：请添加 ${eightBits}。` : ''}`,
  ],
  'sizing.below_estimate': [
    ({ option, given, needed }: Args<'option', 'given' | 'needed'>) =>
      `${option} is ${formatBytes(given)}, but the estimate is ${formatBytes(needed)}. The replica may be slow, or run out of memory.`,
    ({ option, given, needed }) =>
      `${option} 为 ${formatBytes(given)}，但估算值为 ${formatBytes(needed)}。副本可能变慢或内存不足。`,
  ],
  'sizing.fits_itself': [
    'llama.cpp keeps the layers that do not fit the GPUs in host memory, which is slower. The estimate allows for all of them.',
    'llama.cpp 会将 GPU 容纳不下的层保留在主机内存中，速度较慢。估算值已计入全部层。',
  ],
  'sizing.no_projector': [
    'Only text is served, because no projector was found. If the model takes images, import it again, or register it with its projector beside it, named mmproj-MODEL_FILE.',
    '未找到投影器，因此仅支持文本。如果该模型支持图像，请重新导入，或将投影器命名为 mmproj-模型文件名 并放在模型旁边后重新注册。',
  ],
  'sizing.unsupported_gpu': [
    ({ model, capability }: Args<'model' | 'capability'>) =>
      `${model} has compute capability ${capability}, which is not supported.`,
    ({ model, capability }) => `${model} 的计算能力为 ${capability}，不受支持。`,
  ],
  'sizing.needs_rocm': [
    ({ model }: Args<'model'>) => `${model} needs a build for ROCm.`,
    ({ model }) => `${model} 需要 ROCm 版本。`,
  ],
  'sizing.old_driver': [
    ({ model, driver, needed }: Args<'model' | 'driver', 'needed'>) =>
      `${model} needs NVIDIA driver ${needed} or newer, but has ${driver}.`,
    ({ model, driver, needed }) => `${model} 需要 ${needed} 或更新的 NVIDIA 驱动，当前为 ${driver}。`,
  ],
  'sizing.cannot_run': [
    ({ programs, nodes, causes }: Record<'programs' | 'nodes' | 'causes', readonly string[]>) =>
      `${listed(programs)} cannot use GPUs of ${listed(nodes)}. ${causes.join(' ')}`,
    ({ programs, nodes, causes }) =>
      `${listedZh(programs)} 无法使用 ${listedZh(nodes)} 上的 GPU。${causes.join('')}`,
  ],
  'sizing.instead_of_vllm': [
    ({ cause }: Args<'cause'>) => `Runtime transformers is used, which is slower than vLLM. ${cause}`,
    ({ cause }) => `已改用 transformers 运行时，其速度慢于 vLLM。${cause}`,
  ],
  'sizing.no_prompt_cache': [
    'The prompt cache is off, because no memory is left for it. Raise --memory to turn it on.',
    '没有剩余内存，提示词缓存已关闭。增大 --memory 即可开启。',
  ],
})
