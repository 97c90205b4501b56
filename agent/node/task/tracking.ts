// Connects the tracking clients in a task, which are our Python SDK and MLflow, to the cluster.

type Variables = Readonly<Record<string, string>>

/**
 * Adds the tracking variables to a task's complete environment. `sdk` is the directory in which the task finds the
 * Python package. The values of the user and of the image take precedence.
 */
export function withTracking(env: Variables, sdk: string, imageEnv: Variables = {}): Record<string, string> {
  const given = { ...imageEnv, ...env }
  const defaults = Object.entries(mlflowVariables(given)).filter(([name]) => !(name in given))
  const PYTHONPATH = [given['PYTHONPATH'], sdk].filter(Boolean).join(':')
  return { ...env, ...Object.fromEntries(defaults), PYTHONPATH }
}

function mlflowVariables(given: Variables): Variables {
  const { SUBMARINE_API: api, SUBMARINE_TOKEN: token, SUBMARINE_CA: ca } = given
  // MLflow would send the task's token to the user's own server.
  if (!api || !token || 'MLFLOW_TRACKING_URI' in given || 'MLFLOW_REGISTRY_URI' in given) return {}
  return {
    MLFLOW_TRACKING_URI: `${api}/mlflow`,
    MLFLOW_TRACKING_TOKEN: token,
    ...(ca && { MLFLOW_TRACKING_SERVER_CERT_PATH: ca }),
    // The client then waits eight minutes for a stopped agent instead of four. Some versions allow no more.
    MLFLOW_HTTP_REQUEST_MAX_RETRIES: '9',
    MLFLOW_DISABLE_TELEMETRY: 'true',
    // Otherwise MLflow prints 50 lines of warnings in an image without git.
    GIT_PYTHON_REFRESH: 'quiet',
  }
}

/**
 * Points the run links in a log line to the node's `address` (HOST:PORT). MLflow derives them from `api`, which only
 * the task can reach. Plain HTTP is the demo, whose browser runs on the same host.
 */
export function withConsoleLinks(line: string, api: string, address: string | undefined): string {
  if (!address || !api.startsWith('https:') || !line.includes('/mlflow/#/')) return line
  return line.replace(`${api}/mlflow/#/`, `https://${address}/mlflow/#/`)
}
