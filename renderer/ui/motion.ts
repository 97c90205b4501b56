import { prefersReducedMotion } from 'svelte/motion'

/** Returns an animation's duration in ms, or 0 if the user prefers reduced motion. */
export const lasting = (ms: number): number =>
  prefersReducedMotion.current || document.documentElement.dataset['motion'] === 'reduced' ? 0 : ms
