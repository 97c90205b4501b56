import { z } from 'zod'
import { ImageInput } from '../cluster/images.ts'
import { line } from '../grammar/text.ts'
import { defineKind, refPattern } from './define.ts'

/** A named container image that experiments run in. The field names are those of Apache Submarine's environment. */
export const environmentKind = defineKind({
  kind: 'environment',
  plural: 'environments',
  spec: {
    'docker-image': ImageInput.describe('The container image that tasks run in.'),
    'vm-image': line(256)
      .optional()
      .describe('A virtual machine image. It is stored, but this cluster does not use it.'),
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
