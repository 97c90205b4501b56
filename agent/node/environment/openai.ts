// Points the OpenAI clients of a task with `call_endpoints` to the gateway.
import { openAiVariables } from '../../../contract/serving/task-key.ts'

type Variables = Readonly<Record<string, string>>

const ownSettings = [
  'OPENAI_API_KEY',
  'OPENAI_BASE_URL',
  'OPENAI_API_BASE',
  'AZURE_OPENAI_API_KEY',
  'AZURE_OPENAI_ENDPOINT',
]

/** The gateway on the API's port is the only one that a host firewall or a compute cluster lets a task reach. */
export const taskGateway = (api: string): string => `${api}/gateway`

/**
 * Returns the variables to add to `given`, which has those of the user and the image. `bundle` is the task's path of a
 * file with all trusted CAs. container/hooks/submarine_openai.py handles the settings that a script makes later.
 */
export function forOpenAi(given: Variables, bundle: string | undefined): Variables {
  const { SUBMARINE_API: api, SUBMARINE_TOKEN: token, SUBMARINE_CA: ca } = given
  if (!api || !token || !given['SUBMARINE_GATEWAY']) return {}
  // On a compute cluster, the API has another address than at the launch.
  const gateway = taskGateway(api)
  return {
    SUBMARINE_GATEWAY: gateway,
    ...(!ownSettings.some((name) => given[name]) && openAiVariables(gateway, token)),
    ...(ca && !given['NODE_EXTRA_CA_CERTS'] && { NODE_EXTRA_CA_CERTS: ca }),
    ...(ca && bundle && !given['SSL_CERT_FILE'] && !given['SSL_CERT_DIR'] && { SSL_CERT_FILE: bundle }),
  }
}
