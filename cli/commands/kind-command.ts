import type { Command } from 'commander'
import type { KindName, ResourceOf } from '../../contract/kinds/index.ts'
import type { Column } from '../output/table.ts'
import type { CommonOptions, Tool } from '../tool.ts'
import type { Client } from '../../contract/api/client.ts'

/** The CLI's part of a kind of resource. `list`, `get`, `versions`, `share` and `delete` are generic. */
export interface KindCommand<K extends KindName> {
  /** The line in `submarine --help`. */
  readonly summary: string
  /** Table columns besides those that every kind has. */
  readonly columns: readonly Column<ResourceOf<K>>[]
  /** Titles of the common columns that mean nothing for this kind. */
  readonly omitted?: readonly string[]
  /** Whether names are unique in the cluster, and so are shown without their owner. */
  readonly uniqueNames?: boolean
  /** Says what else `delete` removes, in its help. */
  readonly deleteNote?: string
  /** Returns lines to print below the table of a single resource. */
  details?(resource: ResourceOf<K>): string
  /** Returns a line to print below the table of `list`. */
  listFooter?(client: Client): Promise<string>
  /** Adds `set` and any other verbs of this kind, which may replace `get`, `share` and `delete`. `show` prints a resource in the requested format. */
  addVerbs(group: Command, tool: Tool, show: (resource: ResourceOf<K>, options: CommonOptions) => void): void
}
