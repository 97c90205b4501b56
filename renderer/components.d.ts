// Gives oxlint a type for components. Svelte has such a declaration, but svelte-check deletes it from node_modules.
declare module '*.svelte' {
  import type { LegacyComponentType } from 'svelte/legacy'
  const component: LegacyComponentType
  export default component
}
