// Replaces `zod` in the console. Zod tests whether it can compile parsers at run time, which violates our Content Security
// Policy. Every schema imports this module, so compilation is disabled before the first schema is created.
import { config } from 'zod/v4'

config({ jitless: true })
export * from 'zod/v4'
