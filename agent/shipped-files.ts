import { fileURLToPath } from 'node:url'

const here = (file: string): string => fileURLToPath(new URL(file, import.meta.url))

/** Programs and files that come with the agent's code. Packaging puts its own answer in place of this module. */
export const shippedFiles = {
  console: here('../renderer/dist'),
  watchdog: here('./node/lease/watchdog.ts'),
  shim: here('./node/process/shim.ts'),
  /** A first experiment, with its data. */
  demo: here('../resources/demo'),
  /** Of whoever packed the agent: releases that somebody else signed are refused. */
  releaseKey: here('../dist/submarine-release.pub'),
}
