export { default as icon } from '@lucide/svelte/icons/cloud'
