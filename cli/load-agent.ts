import { flushCompileCache } from 'node:module'
import type { AgentModule } from './agent-module.ts'

/** Loads the agent. The import is by URL, so that the rest of the CLI neither loads nor depends on it. */
export async function loadAgent(): Promise<AgentModule> {
  const agent = (await import(new URL('../agent/main.ts', import.meta.url).href)) as AgentModule
  // Node saves the compile cache only on a clean exit, which is rare for an agent.
  flushCompileCache()
  return agent
}
