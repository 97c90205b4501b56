import { marker } from './compat-expected.ts'

/** Returns the method and the whole path for a key of either route table. */
export function locate(route: string) {
  const [method = '', path = ''] = route.split(' ')
  return { method, path: path.startsWith('mlflow') ? `/mlflow/api/2.0/${path}` : `/api${path}` }
}

/** Returns a function that sends `fields` in a route's path parameters, and in its query or body. */
export const compatClient =
  (origin: string, token: string | undefined) =>
  async (route: string, fields: object | string = {}, headers = {}) => {
    const { method, path } = locate(route)
    const query = new URLSearchParams(Object.entries(typeof fields === 'string' ? {} : fields))
    const filled = path
      .replace('*', query.get('*') ?? '')
      .replaceAll(/:(\w+)/g, (_, name: string) => encodeURIComponent(query.get(name) ?? ''))
    const response = await fetch(`${origin}${filled}?${method === 'GET' ? query.toString() : ''}`, {
      method,
      headers: {
        ...(token && { authorization: `Bearer ${token}` }),
        'content-type': 'application/json',
        // Apache Submarine lets this client in without a login.
        'user-agent': 'OpenAPI-Generator/0.8.0/python',
        ...headers,
      },
      ...(method !== 'GET' && { body: typeof fields === 'string' ? fields : JSON.stringify(fields) }),
    })
    return { status: response.status, text: await response.text() }
  }

/** Creates a project, a run and models as ana. Returns the fields by which MLflow's routes refer to them. */
export async function addMlflowObjects(send: ReturnType<typeof compatClient>) {
  const tags = [{ key: 'note', value: marker }]
  async function create(route: string, fields: object, id = '') {
    const { status, text } = await send(route, { name: 'study', tags, ...fields })
    if (status !== 200) throw new Error(`${route}: ${text}`)
    return new RegExp(`"${id}":"(.*?)"`).exec(text)?.[1]
  }
  const experiment_id = await create('POST mlflow/experiments/create', {}, 'experiment_id')
  const run_id = await create('POST mlflow/runs/create', { experiment_id }, 'run_id')
  const model_id = await create('POST mlflow/logged-models', { experiment_id }, 'model_id')
  const path = `${experiment_id}/${run_id}/artifacts`
  const files = { path, '*': `${path}/page.html`, source: `runs:/${run_id}` }
  await create('PUT mlflow-artifacts/artifacts/*', files)
  await create('POST mlflow/registered-models/create', {})
  await create('POST mlflow/model-versions/create', files)
  return {
    experiment_id,
    experiment_ids: [experiment_id],
    experiment_name: 'ana/study',
    run_id,
    model_id,
    ...files,
    name: 'ana~study',
    version: 1,
    alias: 'best',
    key: 'note',
    value: 'new',
    description: 'new',
  }
}
