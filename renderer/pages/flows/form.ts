// Converts between the fields of a document and the text in forms.
import { type Document, isDocument } from '../../../contract/flows/document.ts'
import { commandText } from '../../../contract/workload/command-text.ts'

export const textOf = (value: unknown): string => (typeof value === 'string' ? value : '')
export const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : [])
export const linesOf = (text: string): string[] => text.split('\n').flatMap((line) => line.trim() || [])

export const commandOf = ({ parameter, command = parameter }: Document): string =>
  Array.isArray(command) ? commandText(command.map(String)) : textOf(command)

const pairsOf = (fields: Document, prefix = ''): string[] =>
  Object.entries(fields).flatMap(([key, value]) =>
    isDocument(value)
      ? pairsOf(value, `${key}.`)
      : `${(prefix + key).replace('.count', '')}=${String(value)}`,
  )

export const runtimeForm = ({ environment, resources }: Document) => ({
  environment: textOf(environment),
  image: isDocument(environment) ? textOf(environment.image) : '',
  resources: isDocument(resources) ? pairsOf(resources).join() : textOf(resources),
})
export type RuntimeForm = ReturnType<typeof runtimeForm>

export const runtimeFields = ({ environment, image, resources }: RuntimeForm) => ({
  environment: environment || (image.trim() ? { image: image.trim() } : undefined),
  resources: resources || undefined,
})
