// Measures our tasks beside plain containers on the same GPU, or on CPUs. bench/gpu.ts reports the figures.
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { type Check, figure, succeeded, whileServing } from './checks.ts'
import { startContainer } from './docker.ts'
import { cpus, eventually, type Server } from './server.ts'

export type Samples = Record<string, { ours: number[]; peer: number[] }>

const samples: Samples = {}
const resources = ({ gpu }: Server) => (gpu ? '--gpu 1' : `--cpu ${cpus} --memory 4Gi`)

async function record(name: string, ours: number[], peer: number[]): Promise<string> {
  samples[name] = { ours, peer }
  await writeFile('gpu-bench.json', JSON.stringify(samples))
  return `${name}: ${ours.join(', ')}, beside ${peer.join(', ')}`
}

const ofJob = async (server: Server, command: string, name: string) =>
  figure(succeeded(await server.run(resources(server), command)).text, name)

async function ofContainer(server: Server, command: string, name: string): Promise<number> {
  await using container = await startContainer(server, command)
  return figure(await container.output(), name)
}

async function chatRates(server: Server, ...target: string[]): Promise<[single: number, sixteen: number]> {
  const { text } = await server.exec(server.python, ['chat_load.py', ...target])
  return [figure(text, 'clients=1'), figure(text, 'clients=16')]
}

export const benchmarks: Readonly<Record<string, Check>> = {
  'bench-training': {
    needs: ['torchvision', 'tensorboard'],
    async run(server) {
      const command = 'python3 train.py /tmp'
      const ours: number[] = []
      const peer: number[] = []
      for (let round = 0; round < 2; round++) {
        ours.push(await ofJob(server, command, 'images/s'))
        peer.push(await server.withoutAgent(() => ofContainer(server, command, 'images/s')))
      }
      return record('training', ours, peer)
    },
  },

  'bench-polling': {
    async run(server) {
      const ours = await ofJob(server, 'python3 steps.py', 'slowest')
      const peer = await server.withoutAgent(() => ofContainer(server, 'python3 steps.py', 'slowest'))
      return record('polling', [ours], [peer])
    },
  },

  'bench-compile': {
    async run(server) {
      await ofJob(server, 'python3 compiled.py', 'seconds')
      const ours = await ofJob(server, 'python3 compiled.py', 'seconds')
      return record('compile', [ours], [await ofContainer(server, 'python3 compiled.py', 'seconds')])
    },
  },

  'bench-chat': {
    needs: ['transformers', 'fastapi', 'uvicorn', 'openai'],
    async run(server) {
      const model = path.join(server.directory, 'llama')
      const [single, ours] = await whileServing(server, resources(server), async () => {
        const key = /\bsdc_[\w-]+/.exec(await server.ok('endpoint', 'api-key', 'create', 'bench'))?.[0]
        assert.ok(key, 'The output has no API key.')
        return chatRates(server, 'https://10.99.0.1:7461', key, 'chat')
      })
      // Without a GPU, its cache would take most of the host's memory.
      const cache = server.gpu ? '' : '--cb-num-blocks 32 --cb-max-batch-tokens 512'
      const options = `--continuous-batching --host 127.0.0.1 --port 8123 ${cache}`
      const command = `HF_HUB_OFFLINE=1 python3 -m transformers.cli.transformers serve ${model} ${options}`
      await using _server = await startContainer(server, command, [`${model}:${model}:ro`])
      const url = 'http://127.0.0.1:8123'
      await eventually("the library's server", async () => (await fetch(`${url}/health`)).ok)
      const [, peer] = await chatRates(server, url, 'none', model)
      return `${await record('chat', [ours], [peer])}; ${await record(server.gpu ? 'batching' : 'cpuBatching', [ours], [single])}`
    },
  },
}
