import { z } from 'zod'

/** The field `call_endpoints` of experiments, sessions and endpoints. */
export const CallEndpoints = z
  .boolean()
  .optional()
  .describe(
    'Let the tasks call the endpoints that their owner can call. Sets OPENAI_BASE_URL and OPENAI_API_KEY, unless you set one of them.',
  )
