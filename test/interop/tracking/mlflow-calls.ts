// The calls of the differential test. `$name` stands for the ID that an earlier call returned and saved under that name.
export type Call = readonly [route: string, fields?: object | string, saveAs?: string]

const pairs = (all: Record<string, string>) => Object.entries(all).map(([key, value]) => ({ key, value }))
const point = (key: string, value: unknown, step: unknown = 0, timestamp: unknown = 1000) => ({
  key,
  value,
  step,
  timestamp,
})
const many = (length: number) => Array.from({ length }, (_, at) => ({ key: `k${at}`, value: '1' }))
const missing = '0'.repeat(32)
const experiment = { experiment_id: '$exp' }
const other = { experiment_id: '$other' }
const [a, b, c, d] = ['$a', '$b', '$c', '$d'].map((run_id) => ({ run_id }))
const dataset = { name: 'iris', digest: 'abc', source_type: 'code', source: '{}', schema: 's', profile: 'p' }

// prettier-ignore
const experiments: Call[] = [
  ['POST experiments/create', { name: '/Users/me/My study', tags: pairs({ team: 'vision' }) }, 'exp'],
  ['POST experiments/create', { name: 'other' }, 'other'],
  ['POST experiments/create', { name: 'other' }],
  ['POST experiments/create', { name: 'vision/resnet' }, 'slash'],
  ...[{}, { name: '' }, { name: 7 }, { name: 'x'.repeat(501) }].map((fields): Call => ['POST experiments/create', fields]),
  ['GET experiments/get', experiment],
  ['GET experiments/get', { experiment_id: '999999' }],
  ['GET experiments/get', { experiment_id: 'abc' }],
  ['GET experiments/get'],
  ...['/Users/me/My study', 'vision/resnet', 'none'].map((experiment_name): Call => ['GET experiments/get-by-name', { experiment_name }]),
  ['POST experiments/update', { ...other, new_name: 'Renamed one' }],
  ['GET experiments/get-by-name', { experiment_name: 'other' }],
  ['GET experiments/get-by-name', { experiment_name: 'Renamed one' }],
  ['POST experiments/create', { name: 'other' }, 'again'],
  ['POST experiments/set-experiment-tag', { ...other, key: 'team', value: 'speech' }],
  ['POST experiments/set-experiment-tag', { ...other, key: 'gone', value: 'x' }],
  ['POST experiments/delete-experiment-tag', { ...other, key: 'gone' }],
  ['POST experiments/delete-experiment-tag', { ...other, key: 'gone' }],
  ...["name = 'other'", "name LIKE '%study'", "name ILIKE 'REN_med%'", "tags.team != 'vision'", "tags.team IS NOT NULL", "creation_time > 5 AND name != 'Default'", "size = 'x'", "name > 'x'"]
    .map((filter): Call => ['POST experiments/search', { filter, max_results: 10, order_by: ['name DESC'] }]),
  ['GET experiments/search', { filter: "name != 'Default'", max_results: 3 }, 'page'],
  ['GET experiments/search', { filter: "name != 'Default'", max_results: 3, page_token: '$page' }],
  ['POST runs/create', { ...other, run_name: 'open', user_id: 'admin', start_time: 1 }, 'open'],
  ['POST experiments/delete', other],
  ['POST experiments/delete', other],
  ['POST experiments/search', { view_type: 'DELETED_ONLY', max_results: 10 }],
  ['POST runs/create', other],
  ['GET experiments/get', other],
  ['POST experiments/set-experiment-tag', { ...other, key: 'late', value: 'x' }],
  ['POST experiments/restore', other],
  ['POST experiments/restore', other],
  ['GET experiments/get', other],
  ['GET runs/get', { run_id: '$open' }],
]

// prettier-ignore
const runs: Call[] = [
  ...['a', 'b', 'c'].map((run_name, at): Call => ['POST runs/create', { ...experiment, run_name, user_id: 'admin', start_time: 100 + at, tags: pairs({ kind: run_name }) }, run_name]),
  ['POST runs/create', { ...experiment, user_id: 'admin', start_time: '200', tags: pairs({ 'mlflow.runName': 'd' }) }, 'd'],
  ['POST runs/create', { ...experiment, run_name: 'x', tags: pairs({ 'mlflow.runName': 'y' }) }],
  ['POST runs/create', { experiment_id: '999999' }],
  ['GET runs/get', { run_id: missing }],
  ['GET runs/get'],
  ['POST runs/log-batch', { ...a, metrics: [point('loss', 3, 2), point('loss', 1, 1, 2000), point('loss', 2, 2), point('loss', 2, 2)], params: pairs({ lr: '0.1', 'the model': 'Res_Net', empty: '' }) }],
  ['POST runs/log-batch', { ...b, metrics: [point('loss', -1e-9), point('val/acc', 0)], params: pairs({ lr: '0.2', 'the model': 'resnet' }), tags: pairs({ note: 'two\nlines 中文' }) }],
  ['POST runs/log-metric', { ...c, ...point('loss', 'NaN') }],
  ['POST runs/log-metric', { ...c, ...point('up', 'Infinity', '-5', '1000') }],
  ['POST runs/log-metric', { ...c, ...point('down', '-Infinity') }],
  ['POST runs/log-metric', { ...a, ...point('loss', 3, 2) }],
  ...[point('', 1), point('a?', 1), point('../a', 1), point('x'.repeat(251), 1), point('a', 'text'), point('a', undefined), point('a', 1, 0, -1), { key: 'a', value: 1 }]
    .map((bad): Call => ['POST runs/log-metric', { ...a, ...bad }]),
  ['POST runs/log-metric', { run_id: missing, ...point('a', 1) }],
  ['POST runs/log-parameter', { ...a, key: 'lr', value: '0.1' }],
  ['POST runs/log-parameter', { ...a, key: 'lr', value: '0.5' }],
  ['POST runs/log-parameter', { ...a, key: 'constructor', value: 'x' }],
  ['POST runs/log-parameter', { ...a, key: 'number', value: 5 }],
  ['POST runs/log-batch', { ...a, params: pairs({ lr: '9', new: '1' }), metrics: [point('refused', 1)] }],
  ['POST runs/log-batch', { ...a, params: [...pairs({ twice: '1' }), ...pairs({ twice: '2' })] }],
  ['POST runs/log-batch', { ...a, params: many(101) }],
  ['POST runs/log-batch', { ...a, tags: many(101) }],
  ['POST runs/log-batch', { ...a, metrics: many(1001).map(({ key }) => point(key, 1)) }],
  ['POST runs/log-batch', a],
  ['POST runs/log-batch', { ...d, params: pairs({ long: 'x'.repeat(6001) }), tags: pairs({ long: 'x'.repeat(8001) }) }],
  ['POST runs/set-tag', { ...c, key: 'mlflow.runName', value: 'c2' }],
  ['POST runs/delete-tag', { ...c, key: 'kind' }],
  ['POST runs/delete-tag', { ...c, key: 'kind' }],
  ['POST runs/update', { ...a, status: 'FINISHED', end_time: 500 }],
  ['POST runs/update', { ...b, status: 'FAILED', end_time: 400, run_name: 'b2' }],
  ...[1, 2].map((): Call => ['POST runs/log-inputs', { ...a, datasets: [{ dataset, tags: pairs({ 'mlflow.data.context': 'train' }) }] }]),
  ...[a, b, c, { run_uuid: '$d' }].map((run): Call => ['GET runs/get', run]),
  ...['loss', 'up', 'down', 'none'].map((metric_key): Call => ['GET metrics/get-history', { ...c, metric_key, max_results: 100 }]),
  ['GET metrics/get-history', { ...a, metric_key: 'loss', max_results: 100 }],
  ['POST runs/log-batch', { ...d, metrics: [1, 2, 3].map((step) => point('x', step, step)) }],
  ['GET metrics/get-history', { ...d, metric_key: 'x', max_results: 2 }, 'page'],
  ['GET metrics/get-history', { ...d, metric_key: 'x', max_results: 2, page_token: '$page' }],
]

const search = (fields: object, saveAs?: string): Call => [
  'POST runs/search',
  { experiment_ids: ['$exp'], ...fields },
  saveAs,
]
// prettier-ignore
const searches: Call[] = [
  ...[
    '', ...['=', '!=', '<', '<=', '>', '>='].map((operator) => `metrics.loss ${operator} 3`), 'metric.loss > -1e-3', 'metrics.`val/acc` = 0', 'metrics.up > 1', 'metrics.down < 1',
    "params.lr = '0.1'", 'param.lr != "0.1"', `params."the model" LIKE 'res%'`, "params.`the model` ilike 'res%'", "params.`the model` LIKE 'res_et'", "params.empty = ''",
    'params.lr IS NULL', 'tags.kind IS NOT NULL', "tags.kind != 'a' and metrics.loss < 5", "tags.mlflow.runName = 'b2'", "tags.note LIKE '%中文'",
    "attributes.status = 'FAILED'", "status != 'RUNNING'", "run_name LIKE '%2'", "attributes.user_id = 'admin'", 'start_time > 101', 'attributes.created <= 101', 'end_time < 450',
    "run_id IN ('$a', '$b')", "attributes.run_id NOT IN ('$a')", "datasets.name = 'iris'", "datasets.digest IN ('abc', 'x')", "datasets.context != 'train'",
    'metrics.loss', "metrics.loss = 'x'", 'params.lr = 0.1', "params.lr > '0'", 'metrics.loss LIKE 1', 'metrics.loss = 1 OR metrics.loss = 2', "sizes.x = 'x'", "attributes.size = 'x'", "params.lr = 'x",
  ].map((filter) => search({ filter })),
  ...['metrics.loss', 'metrics.loss DESC', 'params.lr DESC', 'tags.kind asc', 'attributes.end_time', 'start_time ASC', 'attributes.run_name DESC', 'status', 'metrics.loss UP', 'size']
    .map((order) => search({ order_by: [order] })),
  search({ max_results: 3 }, 'page'),
  search({ max_results: 3, page_token: '$page' }),
  search({ max_results: 50_000 }),
  search({ max_results: 50_001 }),
  search({ page_token: 'x' }),
  search({ experiment_ids: ['999999'] }),
  search({ experiment_ids: [] }),
  ['POST runs/delete', d],
  ['POST runs/log-metric', { ...d, ...point('x', 1) }],
  ...['ACTIVE_ONLY', 'DELETED_ONLY', 'ALL'].map((run_view_type) => search({ run_view_type })),
  ['POST runs/restore', d],
  ['GET runs/get', d],
]

const proxy = '../mlflow-artifacts/artifacts'
const root = '$exp/$a/artifacts'
// prettier-ignore
const artifacts: Call[] = [
  ...['top.txt', 'dir/a b.txt', 'dir/sub/c.txt', 'dir.txt', 'top.txt'].map((path, at): Call => [`PUT ${proxy}/${root}/${path}`, `content ${at}`]),
  ...['top.txt', 'dir/a b.txt', 'none', '..%2Fx'].map((path): Call => [`GET ${proxy}/${root}/${path}`]),
  ...['', '/dir', '/dir/', '/top.txt', '/none'].map((path): Call => [`GET ${proxy}`, { path: root + path }]),
  ...[{}, { path: 'dir' }, { path: '../x' }].map((path): Call => ['GET artifacts/list', { ...a, ...path }]),
  [`DELETE ${proxy}/${root}/dir/sub`],
  [`DELETE ${proxy}/${root}/top.txt`],
  [`DELETE ${proxy}/${root}/none`],
  ['GET artifacts/list', a],
  [`POST ../mlflow-artifacts/mpu/create/${root}`, { path: 'big', num_parts: 2 }],
]

// prettier-ignore
const loggedModels: Call[] = [
  ['POST logged-models', { ...experiment, name: 'first', source_run_id: '$a', model_type: 'agent', params: pairs({ depth: '3' }), tags: pairs({ gone: 'x' }) }, 'first'],
  ['POST logged-models', { ...experiment, name: 'second' }, 'second'],
  ['POST logged-models', { ...experiment, name: 'a/b' }],
  [`PUT ${proxy}/$exp/models/$first/artifacts/MLmodel`, 'flavors: {}'],
  ['GET logged-models/$first/artifacts/directories'],
  ['POST runs/outputs', { ...a, models: [{ model_id: '$first', step: 2 }] }],
  ['POST runs/log-inputs', { ...b, models: [{ model_id: '$first' }] }],
  ['POST runs/log-batch', { ...a, metrics: [{ ...point('loss', 3, 2), model_id: '$first' }, { ...point('loss', 2, 2), model_id: '$second' }] }],
  ['GET metrics/get-history', { ...a, metric_key: 'loss', max_results: 100 }],
  ['PATCH logged-models/$first/tags', { tags: pairs({ kind: 'tree' }) }],
  ['DELETE logged-models/$first/tags/gone'],
  ['POST logged-models/$second/params', { model_id: '$second', params: pairs({ depth: '5' }) }],
  ['PATCH logged-models/$first', { model_id: '$first', status: 'LOGGED_MODEL_READY' }],
  ['GET runs/get', a],
  ['GET runs/get', b],
  ['GET runs/get', { run_id: '$first' }],
  ...['', "name = 'first'", "source_run_id = '$a'", "params.depth = '5'", "tags.kind = 'tree'", 'metrics.loss < 3', "status = 'READY'", "model_id IN ('$first')"]
    .map((filter): Call => ['POST logged-models/search', { experiment_ids: ['$exp'], filter }]),
  ...['metrics.loss', 'creation_time', 'name'].map((field_name): Call => ['POST logged-models/search', { experiment_ids: ['$exp'], order_by: [{ field_name, ascending: false }] }]),
  ['DELETE logged-models/$second'],
  ['GET logged-models/$second'],
  [`GET logged-models/m-${missing}`],
]

const model = { name: 'My model' }
const [v1, v2, v3] = ['1', '2', '3'].map((version) => ({ ...model, version }))
// prettier-ignore
const registry: Call[] = [
  ['POST registered-models/create', { ...model, description: 'Two\nlines', tags: pairs({ task: 'vision' }) }],
  ['POST registered-models/create', model],
  ['POST registered-models/create', { name: 'plain' }],
  ['POST registered-models/create', { name: '' }],
  ['GET registered-models/get', { name: 'none' }],
  ['POST model-versions/create', { name: 'none', source: 'models:/$first', model_id: '$first' }],
  ...[1, 2].map((): Call => ['POST model-versions/create', { ...model, ...a, source: 'models:/$first', model_id: '$first', description: 'd', tags: pairs({ ok: 'yes' }) }]),
  ['POST model-versions/create', { ...model, ...a, source: `mlflow-artifacts:/${root}/dir` }],
  ['POST model-versions/create', { ...model, source: '/etc' }],
  ['PATCH registered-models/update', { ...model, description: 'new' }],
  ['POST registered-models/set-tag', { ...model, key: 'size', value: 'x'.repeat(1000) }],
  ['DELETE registered-models/delete-tag', { ...model, key: 'size' }],
  ['PATCH model-versions/update', { ...v1, description: 'first' }],
  ['POST model-versions/set-tag', { ...v2, key: 'ok', value: 'no' }],
  ['DELETE model-versions/delete-tag', { ...v1, key: 'ok' }],
  ['POST model-versions/transition-stage', { ...v1, stage: 'production' }],
  ['POST model-versions/transition-stage', { ...v2, stage: 'Production', archive_existing_versions: true }],
  ['POST model-versions/transition-stage', { ...v2, stage: 'Unknown' }],
  ['POST registered-models/get-latest-versions', model],
  ['GET registered-models/get-latest-versions', { ...model, stages: 'archived' }],
  ...["name = 'plain'", "name ILIKE 'my%'", "tags.task = 'vision'", "tag.`mlflow.prompt.is_prompt` != 'true'", "tags.task != 'x'", "size = 'x'"]
    .map((filter): Call => ['GET registered-models/search', { filter }]),
  ['GET registered-models/search', { max_results: 1, order_by: 'name DESC' }, 'page'],
  ['GET registered-models/search', { max_results: 1, order_by: 'name DESC', page_token: '$page' }],
  ...["name = 'My model'", "run_id IN ('$a')", 'version_number > 1', "tags.ok = 'no'"]
    .map((filter): Call => ['GET model-versions/search', { filter, order_by: 'version_number DESC' }]),
  ...['champion', 'v1', 'latest', 'a b'].map((alias): Call => ['POST registered-models/alias', { ...v2, alias }]),
  ['POST registered-models/alias', { ...model, version: '9', alias: 'next' }],
  ['POST registered-models/alias', { ...v3, alias: 'next' }],
  ...['champion', 'none'].map((alias): Call => ['GET registered-models/alias', { ...model, alias }]),
  ['DELETE model-versions/delete', v3],
  ['GET model-versions/get', v3],
  ['GET model-versions/get', { ...model, version: 'x' }],
  ['GET registered-models/alias', { ...model, alias: 'next' }],
  ...[1, 2].map((): Call => ['DELETE registered-models/alias', { ...model, alias: 'champion' }]),
  ['POST registered-models/rename', { ...model, new_name: 'plain' }],
  ['POST registered-models/rename', { ...model, new_name: 'renamed' }],
  ['GET registered-models/get', model],
  ['DELETE registered-models/delete', { name: 'renamed' }],
  ['GET registered-models/search'],
]

/** Each group builds on the earlier ones. */
export const calls = { experiments, runs, searches, artifacts, loggedModels, registry }
