#!/usr/bin/env node
// The `submarine` command: cli/index.ts on the pinned Node.
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { ensureInstalled } from './install.js'
import { become, orFail } from './pinned-node.js'

orFail(() => {
  // A fresh clone needs only `npm run submarine`.
  if (!existsSync(new URL('../node_modules/.package-lock.json', import.meta.url))) ensureInstalled()
  become(fileURLToPath(new URL('./index.ts', import.meta.url)), process.argv.slice(2))
})
