import { z } from 'zod'
import { limits } from '../api/limits.ts'
import { Document } from '../flows/document.ts'
import { ParameterName, Written } from '../flows/placeholders.ts'
import { line, Name, text } from '../grammar/text.ts'
import { defineKind } from './define.ts'

/** `builtin/NAME` always means the template that ships with the product. */
export const builtinOwner = 'builtin'

export const TemplateParameter = z.strictObject({
  name: ParameterName.describe('The experiment uses the value as {{name}}.'),
  type: z
    .enum(['string', 'integer', 'number', 'boolean', 'list', 'data'])
    .optional()
    .describe(
      '`data` is one or more locations, such as dataset://NAME, which are mounted. Default: the type of `default`, or else any.',
    ),
  required: z.boolean().optional().describe('Whether the parameter must have a value.'),
  default: z
    .union([Written, z.array(Written)])
    .optional()
    .describe('The value if none is given.'),
  choices: z.array(Written).min(1).optional().describe('The allowed values.'),
  description: text(1000).optional().describe('Help text for users.'),
})
export type TemplateParameter = z.output<typeof TemplateParameter>

const spec = {
  author: line(200).optional().describe('Name of the author.'),
  parameters: z
    .array(TemplateParameter)
    .max(limits.parameters)
    .default([])
    .describe('Values that users set.'),
  experiment: Document.describe(
    'A spec, pipeline, sweep or call of another template, with {{name}} placeholders.',
  ),
}

/** An experiment with parameters. Everyone who can read a template can run it, and so read its code. */
export const templateKind = defineKind({
  kind: 'template',
  plural: 'templates',
  spec,
  input: {
    ...spec,
    name: Name.optional().describe('Without `experiment`, the built-in template to pass the parameters to.'),
    experiment: spec.experiment.optional(),
  },
  versioned: true,
  shareLevels: ['read', 'write', 'admin'],
  examples: [
    { parameters: [], experiment: { command: 'python train.py' } },
    { parameters: [{ name: 'lr', default: 0.1 }], experiment: { command: 'python train.py --lr {{lr}}' } },
  ],
})

export const BuiltinTemplate = z
  .object({ id: z.string(), name: Name, description: z.string(), ...spec })
  .meta({ id: 'BuiltinTemplate' })
export type BuiltinTemplate = z.output<typeof BuiltinTemplate>
