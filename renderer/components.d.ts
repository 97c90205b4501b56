// Gives oxlint a type for components. Svelte has such a declaration, but svelte-check deletes it from node_modules.
declare module '*.svelte' {
  const component: import('svelte/legacy').LegacyComponentType
  export default component
}
