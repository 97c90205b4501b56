export { default as icon } from '@lucide/svelte/icons/table-2'
