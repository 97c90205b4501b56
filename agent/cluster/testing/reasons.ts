import type { StoredReason } from '../../../contract/index.ts'
import { message } from '../../../contract/messages/cluster.ts'

/** Returns a stored reason that renders as `text`. */
export const because = (code: string, text: string): StoredReason => ({
  code,
  text: message('verbatim', { text }),
})
