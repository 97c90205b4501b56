import { exampleParams } from '../../../agent/kinds/testing/examples.ts'
import { kinds } from '../../../contract/kinds/index.ts'
import { deployment } from '../../chaos/endpoints.ts'
import { eventually, type Lab, password } from '../../cluster/lab.ts'
import { addMlflowObjects, compatClient } from '../../unit/permissions/compat-calls.ts'

/** Creates objects, most of them named `study`. Returns the values of the parameters that refer to them. */
export async function seed(lab: Lab) {
  const client = lab.client()
  const command = 'echo weights | tee $SUBMARINE_OUTPUT/model.onnx'
  await lab.ended((await lab.submit({ name: 'study', command, resources: 'cpu=1, memory=64Mi' })).id)
  const params = { endpoint: 'chat' }
  await client.call('endpoints.put', { params, body: { ...deployment('{}'), protocol: 'openai' } })
  await eventually(
    'the endpoint is ready',
    async () => (await client.call('endpoints.get', { params })).ready_replicas,
  )
  // No generated command may run on this machine.
  await client.call('nodes.cordon', { params: { node: 'host-1' }, body: {} })
  const send = compatClient(lab.agents[0]?.url ?? '', lab.token)
  const mlflow = { ...(await addMlflowObjects(send)), name: 'study', experiment_name: 'study' }
  for (const { kind, plural, examples } of Object.values(kinds)) {
    // The examples of these kinds name other hosts, which the agent would contact.
    if (['storage', 'compute', 'notification'].includes(kind)) continue
    const { status, text } = await send(
      `PUT /v2/${plural}/study`,
      kind === 'endpoint' ? deployment('') : examples[0],
    )
    if (status >= 300) throw new Error(`Cannot create a ${kind}: ${text}`)
  }
  await client.call('users.create', { body: { name: 'study' } })
  await client.call('teams.put', { params: { team: 'study' }, body: {} })
  const { token: spareToken } = await client.call('login.create', { body: { user: 'admin', password } })
  const native = {
    ...exampleParams('study'),
    ...{
      experiment: 'study',
      user: 'study',
      team: 'study',
      queue: 'study',
      subject: 'user:study',
      runtime: 'vllm',
    },
    ...{ run: mlflow.run_id, version: '1', alias: 'best', task: 'worker-0', path: 'model.onnx' },
  }
  const submarine = {
    id: 'study',
    name: 'study',
    modelName: 'study',
    version: 1,
    modelVersion: 1,
    node: 'host-1',
  }
  return { spareToken, native, mlflow, submarine }
}
