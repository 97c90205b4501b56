import { z } from 'zod'
import { ImageInput } from '../cluster/images.ts'
import { line, Name, text } from '../grammar/text.ts'
import { versionedRefPattern } from '../kinds/define.ts'
import { modelFormats } from '../kinds/model.ts'
import { servingProtocols } from './protocols.ts'

const Words = z.array(text(4096)).max(128)
const Variable = line(256).regex(
  /^(?!SUBMARINE_(?!NO_HOOKS$))[A-Za-z_]\w*$/,
  'expected a variable name that does not start with SUBMARINE_',
)

const Settings = z.strictObject({
  description: line(200),
  image: ImageInput.nullable().describe("null: the user's default environment."),
  gpu_image: ImageInput.nullable().describe(
    'Replaces `image` for replicas with GPUs. An update that sets only `image` removes it.',
  ),
  environment: z
    .string()
    .regex(versionedRefPattern)
    .includes('/', 'expected OWNER/NAME')
    .nullable()
    .describe('A shared environment that replaces both images.'),
  entrypoint: Words.nullable().describe("Replaces the image's ENTRYPOINT. null keeps it."),
  command: Words.describe(
    "It can contain placeholders such as {model}, {host} and {port}. Empty: the image's CMD.",
  ),
  env: z.record(Variable, text(4096)).describe('Environment variables. Values can contain placeholders.'),
  health_path: line(200).regex(/^\/[!-~]*$/, 'expected a path such as /health'),
  protocols: z.array(z.enum(servingProtocols)).max(servingProtocols.length),
  formats: z
    .array(z.enum(modelFormats))
    .max(modelFormats.length)
    .describe('The model formats that it loads.'),
  memory_factor: z.number().min(0).max(100).describe('Estimated memory per byte of the model.'),
  memory_overhead: z
    .int()
    .min(0)
    .max(1024 ** 4)
    .describe('Bytes that are added to the estimate.'),
  needs_gpu: z.boolean(),
  partial_load: z
    .boolean()
    .describe('Whether it runs with less memory, or GPU memory, than the model has bytes.'),
})
export type ServingRuntimeSettings = z.output<typeof Settings>

/** Omitted fields stay unchanged. */
export const ServingRuntimeInput = Settings.partial().meta({ id: 'ServingRuntimeInput' })
export type ServingRuntimeInput = z.output<typeof ServingRuntimeInput>

/** Describes how to start a model server. All users can read it. */
export const ServingRuntime = z
  .object({
    name: Name,
    origin: z.enum(['built-in', 'edited', 'added']).describe('Deleting an edited runtime resets it.'),
    ...Settings.shape,
  })
  .meta({ id: 'ServingRuntime' })
export type ServingRuntime = z.output<typeof ServingRuntime>
