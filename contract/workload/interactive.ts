import type { FieldError } from '../api/problem-schema.ts'

interface Fields {
  readonly interactive?: boolean | undefined
  readonly array?: unknown
  readonly retries?: { readonly limit: number } | undefined
  readonly restart?: string | undefined
  readonly roles?: Readonly<Record<string, { readonly replicas: number }>> | undefined
}

/** Returns an error for each field that contradicts `interactive`: one terminal serves one attempt of one task. */
export function faultsOfInteractive({ interactive, array, retries, restart, roles }: Fields): FieldError[] {
  if (!interactive) return []
  const conflicts = {
    array,
    retries: retries?.limit,
    restart: restart !== undefined && restart !== 'never',
    roles: Object.values(roles ?? {}).reduce((sum, { replicas }) => sum + replicas, 0) > 1,
  }
  const message = 'not allowed for an interactive experiment, which runs one task once'
  return Object.entries(conflicts).flatMap(([field, set]) => (set ? [{ pointer: `/${field}`, message }] : []))
}
