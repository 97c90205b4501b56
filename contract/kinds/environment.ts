import { z } from 'zod'
import { AptPackages } from '../cluster/image-build.ts'
import { ImageInput } from '../cluster/images.ts'
import { line, Sha256 } from '../grammar/text.ts'
import { Kernel, withoutPassword } from '../kernels/kernel.ts'
import { defineKind, refPattern } from './define.ts'

const Version = line(20).regex(/^\d+(\.\d+){0,2}$/, 'expected a version such as "12.4"')

/** A container image, and optionally packages on top of it, that experiments run in. The field names are those of Apache Submarine's environment. */
export const environmentKind = defineKind({
  kind: 'environment',
  plural: 'environments',
  spec: {
    'docker-image': ImageInput.describe('The container image that tasks run in.'),
    'vm-image': line(256)
      .optional()
      .describe('A virtual machine image. It is stored, but this cluster does not use it.'),
    apt: AptPackages.optional(),
    kernel: Kernel.optional().describe('Conda and pip packages to install on top of the image.'),
    packages: Sha256.optional().describe(
      'An uploaded tree with the packages of a pack. They are installed without a network.',
    ),
    cuda: Version.optional().describe(
      'Tasks with GPUs run only where the driver supports this CUDA version.',
    ),
    driver: Version.optional().describe(
      'Tasks with GPUs run only where the driver has at least this version.',
    ),
  },
  versioned: true,
  shareLevels: ['read', 'write', 'admin'],
  examples: [
    { 'docker-image': 'python:3.12' },
    { 'docker-image': 'python:3.13', 'vm-image': 'ami-lab-base' },
  ],
})
export type Environment = z.output<typeof environmentKind.resource>

export const EnvironmentDefaults = z
  .object({
    user: z.string().nullable().describe('ID of the environment for your experiments that name no image.'),
    cluster: z
      .string()
      .nullable()
      .describe('ID of the environment for users who have no default of their own.'),
  })
  .meta({ id: 'EnvironmentDefaults' })
export type EnvironmentDefaults = z.output<typeof EnvironmentDefaults>

export const EnvironmentSelection = z
  .strictObject({
    environment: z
      .string()
      .regex(refPattern, 'expected NAME or OWNER/NAME')
      .nullable()
      .describe('null removes the default.'),
  })
  .meta({ id: 'EnvironmentSelection' })

const Source = withoutPassword(500).regex(
  /^(https?:\/\/[^\s?#]+|(\/[\w+-][\w.+-]*)+)$/,
  'expected an HTTP URL, or the absolute path of a directory',
)
const FullId = z.string().regex(refPattern).includes('/', 'expected OWNER/NAME')

/** Cluster-wide settings for environments, kernels and sessions. All users can read them. */
export const EnvironmentSettings = z
  .strictObject({
    offline: z
      .boolean()
      .describe("Tasks, sessions and builds get models, datasets and packages from the cluster's mirror."),
    conda_mirror: Source.describe(
      'A URL or host directory that has one subdirectory for each conda channel.',
    ),
    pip_index: Source.describe('The URL of a package index, or a host directory with wheels.'),
    proxy: withoutPassword(500)
      .regex(/^https?:\/\/\S+$/, 'expected an HTTP URL')
      .describe('An HTTP proxy for builds.'),
    credentials: FullId.describe(
      'A secret with a netrc file. Builds of the users that it is shared with get it.',
    ),
    approved_images: z
      .array(line(300).regex(/^[^\s*]+\*?$/, 'expected an image name, which can end in "*"'))
      .max(200)
      .describe('If there are any, members can use only these images. A final "*" matches any text.'),
    jupyterlab: FullId.describe(
      'The environment that supplies JupyterLab. Default: it is built for each user and image.',
    ),
    vscode: FullId.describe(
      'The environment that supplies VS Code. Default: it is built for each user and image.',
    ),
    tensorboard: FullId.describe(
      'The environment that TensorBoard runs in. Default: it is built for each user.',
    ),
    session_url: line(250)
      .regex(
        /^https:\/\/\*(\.[a-z0-9-]+)+(:[1-9]\d{0,3}|:[1-5]\d{4})?$/,
        'expected a URL such as https://*.nb.example.org',
      )
      .describe(
        'A wildcard DNS name that leads to the gateways. Default: sessions get ports instead of subdomains.',
      ),
  })
  .partial()
  .meta({ id: 'EnvironmentSettings' })
export type EnvironmentSettings = z.output<typeof EnvironmentSettings>
