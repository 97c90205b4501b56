// The compute capability of NVIDIA GPUs. Source: https://developer.nvidia.com/cuda-gpus

/** Parses the output of `nvidia-smi --query-gpu=uuid,compute_cap --format=csv,noheader`, which needs driver 510. */
export const parseCapabilities = (csv: string): Map<string, string> =>
  new Map(csv.matchAll(/^(GPU-[\w-]+), (\d+\.\d)\s*$/gm).map(([, uuid = '', value = '']) => [uuid, value]))

/** The first match of "GENERATION MODEL" counts. */
const generations: readonly (readonly [RegExp, string])[] = [
  [/^Maxwell/, '5.2'],
  [/^Pascal .*P100/, '6.0'],
  [/^Pascal/, '6.1'],
  [/^Volta/, '7.0'],
  [/^Turing/, '7.5'],
  [/^Ampere .*\bA(100|800|30)\b/, '8.0'],
  [/^Ampere (?!Orin)/, '8.6'],
  [/^Ada/, '8.9'],
  [/^Hopper/, '9.0'],
  [/^Blackwell .*\bG?B[12]00\b/, '10.0'],
  [/^Blackwell .*\bGB10\b/, '12.1'],
  [/^Blackwell .*RTX/, '12.0'],
]

/** Returns the capability that `product_architecture` and the model imply, for when nvidia-smi does not give it. */
export const capabilityOfGeneration = (generation: string, model: string): string | undefined =>
  generations.find(([pattern]) => pattern.test(`${generation} ${model}`))?.[1]
