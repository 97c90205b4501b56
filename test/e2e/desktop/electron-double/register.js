// Loaded with --import to resolve `electron` to the test double.
import { registerHooks } from 'node:module'

registerHooks({
  resolve: (name, context, next) =>
    name === 'electron' ? { url: import.meta.resolve('./main.ts'), shortCircuit: true } : next(name, context),
})
