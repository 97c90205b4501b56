import type { z } from 'zod'
import { ImageReference } from '../cluster/images.ts'
import { line } from '../grammar/text.ts'
import { defineKind } from './define.ts'

/** A named container image that experiments run in. The field names are those of Apache Submarine's environment. */
export const environmentKind = defineKind({
  kind: 'environment',
  plural: 'environments',
  spec: {
    'docker-image': ImageReference.describe('The container image that tasks run in.'),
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
