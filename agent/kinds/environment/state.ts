import type { KindTable } from '../table.ts'

/** Images are not references: a node pulls or fetches them by name when a task starts. */
export const environmentTable: KindTable<'environment'> = { refs: () => [] }
