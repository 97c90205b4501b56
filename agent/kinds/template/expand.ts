// Turns the call of a template into the document that the template describes.
import { hash } from 'node:crypto'
import { type FieldError, jsonBytes, limits, ProblemError } from '../../../contract/index.ts'
import { type Document, isDocument, merge } from '../../../contract/flows/document.ts'
import { inputsPath } from '../../../contract/flows/pipeline.ts'
import { readValues } from '../../../contract/flows/parameters.ts'
import { fill, type Written } from '../../../contract/flows/placeholders.ts'
import { SweepFields } from '../../../contract/flows/sweep.ts'
import { resourceId } from '../../../contract/kinds/define.ts'
import { spellingOf } from '../../../contract/grammar/spelling.ts'
import type { FoundTemplate } from './service.ts'

/** Whether the user has a resource of this name. That tells NAME/PATH from OWNER/NAME. */
type Exists = (kind: 'dataset' | 'model', name: string) => boolean

export const invalidSpec = (errors: readonly FieldError[]) =>
  new ProblemError('invalid_spec', undefined, { errors })

/** The result may call another template. Throws ProblemError `invalid_spec`. */
export function expand(template: FoundTemplate, call: Document, exists: Exists): Document {
  const { template: _, parameters: given = {}, type, ...overrides } = call
  if (!isDocument(given))
    throw invalidSpec([{ pointer: '/parameters', message: 'expected names with values' }])
  const space = isDocument(call.sweep)
    ? SweepFields.shape.parameters.safeParse(call.sweep.parameters).data
    : undefined
  if (jsonBytes(given) > limits.specBytes)
    throw invalidSpec([{ pointer: '/parameters', message: 'the values are too large for a spec' }])
  const { values, errors } = readValues(template.parameters, given, space)
  if (errors.length) throw invalidSpec(errors)
  const sources = new Map<string, Document>()
  const mount = (location: Written) => {
    const { path, fields } = mountOf(spellingOf(location), exists)
    if (Object.keys(fields).length && sources.set(JSON.stringify(fields), fields).size > limits.inputs)
      throw invalidSpec([
        { pointer: '/parameters', message: 'too many locations; name their directory instead' },
      ])
    return path
  }
  for (const { name } of template.parameters.filter((one) => one.type === 'data')) {
    const value = values.get(name)
    if (value) values.set(name, Array.isArray(value) ? value.map(mount) : mount(value))
  }
  const filled = fill(
    { ...qualified(template.experiment, template.owner), ...(space && { sweep: {} }) },
    values,
  )
  if (filled.errors.length) throw invalidSpec(filled.errors)
  const mounts = [...sources.values()].reduceRight(merge, {})
  const tag = `template=${template.id}${template.version ? `@${template.version}` : ''}`.slice(0, 64)
  const defaults = { name: template.id.replace(/^.*\/|(?<![._-])[._-]+$/g, ''), tags: [tag] }
  const retyped = type === undefined || type === 'template' || type === 'sweep' ? {} : { type }
  return [filled.document, mounts, overrides, retyped].reduce(merge, defaults)
}

/** In a shared template, the bare name of an environment means that of the template's owner. */
function qualified(document: Document, owner: string | undefined): Document {
  const { environment, steps } = document
  if (!owner) return document
  return {
    ...document,
    ...(typeof environment === 'string' &&
      !environment.includes('{') && { environment: resourceId(owner, environment) }),
    ...(Array.isArray(steps) && {
      steps: steps.map((step: unknown) => (isDocument(step) ? qualified(step, owner) : step)),
    }),
  }
}

/** Returns the spec fields that mount a location, and its path in the task. Other text is returned as it is. */
function mountOf(location: string, exists: Exists): { path: string; fields: Document } {
  const [, scheme, rest = ''] = /^([a-z][a-z0-9]*):\/\/(.*)$/.exec(location) ?? []
  if (!scheme) return { path: location, fields: {} }
  // A step's name cannot start with "_", so this overlaps none of their outputs.
  const directory = (source: string) => `${inputsPath}/_${hash('sha256', source).slice(0, 8)}`
  if (scheme === 'dataset' || scheme === 'model') {
    const parts = rest.split('/')
    const length = exists(scheme, parts[0]?.replace(/@.*/, '') ?? '') ? 1 : 2
    const ref = parts.slice(0, length).join('/')
    const inside = parts.slice(length).join('/')
    const target = directory(`${scheme} ${ref}`)
    return {
      path: inside ? `${target}/${inside}` : target,
      fields: { [`${scheme}s`]: [{ [scheme]: ref, target }] },
    }
  }
  // Scripts tell formats apart by the extension.
  const name = rest
    .replace(/\?.*/, '')
    .split('/')
    .findLast(Boolean)
    ?.replaceAll(/[^\w.-]/g, '_')
  const target = `${directory(location)}/${name}`
  return {
    path: target,
    fields:
      scheme === 'experiment'
        ? { inputs: [`${rest}:${target}`] }
        : { localize_artifacts: [{ url: location, target }] },
  }
}
