import { expect, test } from 'vitest'
import { withConsoleLinks, withTracking } from './tracking.ts'

const api = 'https://host.docker.internal:7443'
const task = { SUBMARINE_API: api, SUBMARINE_TOKEN: 'task-1', SUBMARINE_CA: '/ca.pem' }

test('sets the MLflow variables and the SDK path for a task', () => {
  expect(withTracking(task, '/sdk')).toEqual({
    ...task,
    MLFLOW_TRACKING_URI: `${api}/mlflow`,
    MLFLOW_TRACKING_TOKEN: 'task-1',
    MLFLOW_TRACKING_SERVER_CERT_PATH: '/ca.pem',
    MLFLOW_HTTP_REQUEST_MAX_RETRIES: '9',
    MLFLOW_DISABLE_TELEMETRY: 'true',
    GIT_PYTHON_REFRESH: 'quiet',
    PYTHONPATH: '/sdk',
  })
})

test.each(['MLFLOW_TRACKING_URI', 'MLFLOW_REGISTRY_URI'])(
  "does not send a task's API token to an external tracking server set in %s",
  (name) => {
    const own = { [name]: 'http://mlflow.example' }
    expect(withTracking({ ...task, ...own }, '/sdk')).toEqual({ ...task, ...own, PYTHONPATH: '/sdk' })
    expect(withTracking(task, '/sdk', own)).toEqual({ ...task, PYTHONPATH: '/sdk' })
  },
)

test('appends the SDK to the PYTHONPATH of the user or the image', () => {
  const image = { PYTHONPATH: '/image' }
  expect(withTracking({}, '/sdk', image)).toEqual({ PYTHONPATH: '/image:/sdk' })
  expect(withTracking({ PYTHONPATH: '/user' }, '/sdk', image)).toEqual({ PYTHONPATH: '/user:/sdk' })
  expect(withTracking({ PYTHONPATH: '' }, '/sdk', image)).toEqual({ PYTHONPATH: '/sdk' })
})

test("rewrites MLflow UI links in a task's log to the node's address, but not API URLs", () => {
  const rewrite = (line: string) => withConsoleLinks(line, api, 'gpu-1:7443')
  expect(rewrite(`at: ${api}/mlflow/#/experiments/1`)).toBe('at: https://gpu-1:7443/mlflow/#/experiments/1')
  expect(rewrite(`${api}/mlflow/api/2.0 failed`)).toBe(`${api}/mlflow/api/2.0 failed`)
})
