import { expect, test } from 'vitest'
import { wandbVariables } from '../../../contract/tracking/wandb.ts'
import { withConsoleLinks, withTracking } from './tracking.ts'
import { newToken } from '../attempt/records.ts'

const api = 'https://host.docker.internal:7443'
const token = newToken()
const consoleUrl = 'https://gpu-1:7443'
const paths = { sdk: '/sdk', bundle: '/bundle.pem' }
const task = {
  SUBMARINE_API: api,
  SUBMARINE_CONSOLE: consoleUrl,
  SUBMARINE_TOKEN: token,
  SUBMARINE_CA: '/run/ca.pem',
}

test('sets the variables of MLflow and wandb, and the SDK path for a task', () => {
  expect(withTracking(task, paths)).toEqual({
    ...task,
    MLFLOW_TRACKING_URI: `${api}/mlflow/~${token.slice(-22)}`,
    MLFLOW_TRACKING_TOKEN: token.slice(0, -22),
    MLFLOW_TRACKING_SERVER_CERT_PATH: '/bundle.pem',
    MLFLOW_HTTP_REQUEST_MAX_RETRIES: '9',
    MLFLOW_DISABLE_TELEMETRY: 'true',
    ...wandbVariables(api, token, consoleUrl),
    WANDB_ERROR_REPORTING: 'false',
    SSL_CERT_FILE: '/bundle.pem',
    REQUESTS_CA_BUNDLE: '/bundle.pem',
    PYTHONPATH: '/sdk',
  })
})

test.each(['MLFLOW_TRACKING_URI', 'MLFLOW_REGISTRY_URI'])(
  "does not send a task's API token to an external tracking server set in %s",
  (name) => {
    const own = { [name]: 'http://mlflow.example' }
    const mlflowOf = (env: object) => Object.keys(env).filter((one) => one.startsWith('MLFLOW_'))
    expect(mlflowOf(withTracking({ ...task, ...own }, paths))).toEqual([name])
    expect(mlflowOf(withTracking(task, paths, own))).toEqual([])
  },
)

test('appends the SDK to the PYTHONPATH of the user or the image', () => {
  const image = { PYTHONPATH: '/image' }
  expect(withTracking({}, paths, image)).toEqual({ PYTHONPATH: '/image:/sdk' })
  expect(withTracking({ PYTHONPATH: '/user' }, paths, image)).toEqual({ PYTHONPATH: '/user:/sdk' })
  expect(withTracking({ PYTHONPATH: '' }, paths, image)).toEqual({ PYTHONPATH: '/sdk' })
})

test("rewrites MLflow UI links in a task's log to the node's address, but not API URLs", () => {
  const rewrite = (line: string) => withConsoleLinks(line, api, 'gpu-1:7443')
  expect(rewrite(`at: ${api}/mlflow/~${token.slice(-22)}/#/experiments/1`)).toBe(
    'at: https://gpu-1:7443/mlflow/#/experiments/1',
  )
  expect(rewrite(`${api}/mlflow/api/2.0 failed`)).toBe(`${api}/mlflow/api/2.0 failed`)
})

test('rewrites the links of a wandb client that ignores WANDB_APP_URL', () => {
  const line = `View run at ${api}/wandb/~${token.slice(-22)}/ana/study/runs/1`
  expect(withConsoleLinks(line, api, 'gpu-1:7443')).toBe(
    'View run at https://gpu-1:7443/wandb/ana/study/runs/1',
  )
})

const wandbOf = (env: Record<string, string>) =>
  Object.fromEntries(Object.entries(env).filter(([name]) => /^(WANDB|SSL)_/.test(name)))

test.each(['WANDB_API_KEY', 'WANDB_IDENTITY_TOKEN_FILE', 'WANDB_BASE_URL', 'WANDB_MODE'])(
  'only turns off the telemetry of wandb if the user or the image sets %s',
  (name) => {
    const own = { [name]: 'own' }
    const quiet = { WANDB_ERROR_REPORTING: 'false' }
    expect(wandbOf(withTracking({ ...task, ...own }, paths))).toEqual({ ...own, ...quiet })
    expect(wandbOf(withTracking(task, paths, own))).toEqual(quiet)
    expect(withTracking(task, paths, { [name]: '' })).toMatchObject(wandbVariables(api, token, consoleUrl))
  },
)

test("adds the cluster's CA to the CAs that the user or the image has chosen", () => {
  const trust = (given: Record<string, string>) => {
    const { SSL_CERT_FILE, SSL_CERT_DIR } = withTracking({ ...task, ...given }, paths)
    return [SSL_CERT_FILE, SSL_CERT_DIR]
  }
  expect(trust({ SSL_CERT_FILE: '/own.pem' })).toEqual(['/own.pem', '/etc/ssl/certs:/run'])
  expect(trust({ SSL_CERT_DIR: '/own' })).toEqual([undefined, '/own:/run'])
})

const caller = { ...task, SUBMARINE_GATEWAY: 'set at the launch' }
const openAiOf = (env: object) => Object.keys(env).filter((name) => name.startsWith('OPENAI_'))

test('points OpenAI clients to the gateway if the task may call endpoints', () => {
  expect(withTracking({ ...caller, WANDB_MODE: 'offline' }, paths)).toMatchObject({
    SUBMARINE_GATEWAY: `${api}/gateway`,
    OPENAI_BASE_URL: `${api}/gateway/~${token.slice(-22)}/v1`,
    OPENAI_API_KEY: token.slice(0, -22),
    SSL_CERT_FILE: '/bundle.pem',
  })
})

test.each(['OPENAI_API_KEY', 'OPENAI_BASE_URL', 'OPENAI_API_BASE'])(
  'sets no OpenAI variable if the user or the image sets %s',
  (name) => {
    expect(openAiOf(withTracking({ ...caller, [name]: 'own' }, paths))).toEqual([name])
    expect(openAiOf(withTracking(caller, paths, { [name]: 'own' }))).toEqual([])
  },
)
