/** Replaces cli/load-agent.ts in the bundle, where the agent is a separate file that is loaded on demand. */
export const loadAgent = () => import('../../../agent/main.ts')
