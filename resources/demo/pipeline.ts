import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, isFinal } from '../../contract/index.ts'
import type { Engine } from './engine.ts'
import { uploadProgram } from './experiment.ts'

async function pipelineSpec(client: Client, engine: Engine | undefined) {
  const train = await uploadProgram(client, engine, 'train')
  const serve = await uploadProgram(client, engine, 'serve')
  const steps = [
    {
      name: 'sweep',
      ...train,
      env: { LEARNING_RATE: '{{learning_rate}}', EPOCHS: '{{epochs}}', EPOCH_SECONDS: '0.05' },
      resources: 'cpu=0.5, memory=128Mi',
      outputs: ['model.json'],
      sweep: {
        parameters: { learning_rate: [0.0002, 0.0007, 0.002], epochs: [20, 40] },
        algorithm: 'grid',
        maximize: 'accuracy',
        parallel: 3,
      },
    },
    {
      name: 'register',
      type: 'register',
      from: 'sweep/model.json',
      model: 'penguins',
      aliases: ['champion'],
    },
    {
      name: 'deploy',
      type: 'deploy',
      needs: ['register'],
      endpoint: 'penguins',
      code: serve.code,
      command: [...serve.command, '{model}', '{host}', '{port}'],
      protocol: 'mlflow',
      resources: 'cpu=0.1, memory=128Mi',
    },
  ]
  return { name: 'tune', project: 'penguins', tags: ['demo'], timeout: '10 mins', steps }
}

/** Runs a sweep, and registers and deploys its best model. Prints each trial's result. Throws if the pipeline fails. */
export async function runPipeline(
  client: Client,
  engine: Engine | undefined,
  signal: AbortSignal,
  print: (line: string) => void,
) {
  const childrenOf = async (experiment: string) =>
    (await client.call('experiments.children', { params: { experiment } })).items
  let pipeline = await client.call('experiments.create', { body: await pipelineSpec(client, engine) })
  let sweep = ''
  const printed = new Set<string>()
  while (!isFinal(pipeline.state)) {
    await sleep(250, undefined, { signal })
    pipeline = await client.call('experiments.get', { params: { experiment: pipeline.id } })
    sweep ||= (await childrenOf(pipeline.id))[0]?.id ?? ''
    for (const { name, parameters = {}, value } of sweep ? await childrenOf(sweep) : []) {
      if (value === undefined || printed.has(name)) continue
      printed.add(name)
      const rate = String(parameters['learning_rate']).padEnd(6)
      print(
        `Trial ${name}  learning rate ${rate}  epochs ${parameters['epochs']}  accuracy ${value.toFixed(4)}`,
      )
    }
  }
  if (pipeline.state !== 'Succeeded')
    throw new Error(`The pipeline did not succeed. ${pipeline.reason?.message ?? ''}`)

  const { model, version, source } = await client.call('models.version', {
    params: { model: 'penguins', version: 'champion' },
  })
  const { items: runs } = await client.call('runs.search', { body: { projects: ['penguins'] } })
  const best = runs.find(({ job }) => source.kind === 'experiment' && job?.experiment === source.experiment)
  const name = `${model}@${version}`
  print(`Registered the model ${name} from the run ${best?.name}.`)
  return {
    runs: runs.length,
    pipeline: pipeline.id,
    sweep,
    model: { name, params: best?.params, accuracy: best?.metrics['accuracy']?.last },
  }
}
