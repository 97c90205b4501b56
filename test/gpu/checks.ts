// What users do with a GPU. Each check returns its figures, or throws.
import assert from 'node:assert/strict'
import path from 'node:path'
import type { Experiment } from '../../contract/index.ts'
import { eventually, type Server } from './server.ts'

export interface Check {
  /** The Python modules that the check needs besides PyTorch. It is skipped without them. */
  readonly needs?: readonly string[]
  run(server: Server): Promise<string>
}

const MiB = 1024 ** 2

export function figure(text: string, name: string): number {
  const found = new RegExp(`${name} (\\d[\\d.]*)`).exec(text)?.[1]
  assert.ok(found, `The output has no "${name}": ${text.slice(-600)}`)
  return Number(found)
}

export function succeeded<Job extends { state: string; text: string }>(job: Job): Job {
  assert.equal(job.state, 'Succeeded', job.text.slice(-1500))
  return job
}

/** Returns a part of the GPU's memory, in MiB. */
async function partOf(server: Server, fraction: number): Promise<number> {
  return Math.floor(Number(await server.query('memory.total')) * fraction)
}

async function assertHealthy(server: Server): Promise<void> {
  succeeded(await server.run('--gpu 1', 'python3 hold.py 1 0'))
  assert.equal((await server.node()).inventory?.gpus[0]?.fault, undefined)
}

let greedyAnswer: string | undefined

/** Serves a small Llama as the endpoint `chat`, with these options. `work` gets the library's greedy answer. */
export async function whileServing<T>(
  server: Server,
  options: string,
  work: (expected: string) => Promise<T>,
): Promise<T> {
  const model = path.join(server.directory, 'llama')
  greedyAnswer ??= /^answer (.+)/m.exec(
    (await server.exec(server.python, ['make_model.py', model])).stdout,
  )?.[1]
  assert.ok(greedyAnswer, 'Failed to make the model.')
  try {
    const line = `--name chat --runtime transformers --task chat --image ${server.image} ${options}`
    await server.ok('serve', model, ...line.split(' '))
    return await work(greedyAnswer)
  } finally {
    await server.cli('endpoint', 'logs', 'chat')
    await server.cli('endpoint', 'delete', 'chat', '--yes', '--permanent')
  }
}

/** Returns the MiB that all processes have on the GPU. */
async function usedMemory(server: Server): Promise<number> {
  const args = ['--id', server.gpu, '--query-compute-apps=used_memory', '--format=csv,noheader,nounits']
  const sizes = (await server.exec('nvidia-smi', args)).stdout.match(/\d+/g) ?? []
  return sizes.reduce((sum, size) => sum + Number(size), 0)
}

export const checks: Readonly<Record<string, Check>> = {
  detection: {
    async run(server) {
      const [model, memory, driver, capability] = await server.query(
        'name,memory.total,driver_version,compute_cap',
      )
      await server.ok('node', 'get', 'gpu-1')
      const gpu = (await server.node()).inventory?.gpus[0]
      assert.partialDeepStrictEqual(gpu, {
        uuid: server.gpu,
        model,
        memory: Number(memory) * MiB,
        driver,
        compute_capability: capability,
      })
      const list =
        'python3 -c "import torch; print(\'count\', torch.cuda.device_count())"; nvidia-smi -L; true'
      const [own, none] = await Promise.all([server.run('--gpu 1', list), server.run('', list)])
      assert.equal(figure(own.text, 'count'), 1)
      assert.equal(figure(none.text, 'count'), 0)
      assert.ok(!none.text.includes(server.gpu), 'A job without a GPU sees the GPU.')
      return `${model}, driver ${driver}, CUDA ${gpu?.cuda}`
    },
  },

  doctor: {
    async run(server) {
      const { text } = await server.cli('doctor', '--pytorch', '--image', server.image)
      const lines = text
        .split('\n')
        .filter((line) => /^\S+ +gpu-1 +(gpu|cuda|pytorch|container|limits) /.test(line))
      assert.ok(
        lines.some((line) => /^(ok|pass) .* pytorch /i.test(line)),
        text,
      )
      assert.ok(!lines.some((line) => line.startsWith('FAIL')), text)
      return /Checks: .*/.exec(text)?.[0] ?? ''
    },
  },

  training: {
    needs: ['torchvision', 'tensorboard'],
    async run(server) {
      const { id, text } = succeeded(await server.run('--gpu 1', 'python3 train.py .'))
      assert.match(await server.ok('experiment', 'files', id), /model\.pt/)
      assert.match(await server.ok('experiment', 'metrics', id), /loss/)
      await server.ok('experiment', 'usage', id)
      const host = await server.exec(server.python, ['train.py', server.directory])
      return `ResNet-50: ${figure(text, 'images/s')} images/s, and ${figure(host.text, 'images/s')} on the host`
    },
  },

  compile: {
    async run(server) {
      const kernels = 'echo kernels $(find $TRITON_CACHE_DIR -name "*.cubin" -newer /tmp/start | wc -l)'
      const command = `touch /tmp/start; python3 compiled.py && ${kernels}`
      const start = async () => succeeded(await server.run('--gpu-share 4Gi --cpu 4', command)).text
      // Two jobs fill the cache at the same time.
      const [first] = await Promise.all([start(), start()])
      const second = await start()
      assert.ok(figure(first, 'kernels') > 0)
      assert.equal(figure(second, 'kernels'), 0)
      return `first compiled step after ${figure(first, 'seconds')} s, and after ${figure(second, 'seconds')} s in a later job`
    },
  },

  'no-compiler': {
    async run(server) {
      const script = 'import torch; torch.compile(lambda x: x.sin() + 1)(torch.ones(9).cuda())'
      const command = `PATH=/none TRITON_CACHE_DIR=/tmp/empty exec ${server.python} -c '${script}'`
      assert.match((await server.run('--gpu 1', command)).text, /--apt g\+\+/)
      return ''
    },
  },

  libraries: {
    async run(server) {
      const load = 'import ctypes; ctypes.CDLL("libnvcuvid.so.1"); ctypes.CDLL("libnvidia-encode.so.1")'
      const command = `python3 -c '${load}' && /sbin/ldconfig -p | grep libEGL_nvidia && echo locked $(ulimit -l)`
      assert.match(succeeded(await server.run('--gpu 1', command)).text, /locked unlimited/)
      return ''
    },
  },

  nccl: {
    async run(server) {
      const command = 'python3 -m torch.distributed.run --nproc-per-node gpu all_reduce.py'
      const { text } = succeeded(await server.run('--gpu 1', command))
      assert.equal(figure(text, 'sum'), 1024)
      return `NCCL ${/version (\S+)/.exec(text)?.[1]}`
    },
  },

  jax: {
    needs: ['jax'],
    async run(server) {
      const { text } = succeeded(await server.run('--gpu 1', 'python3 hold_jax.py 0'))
      assert.match(text, /platform gpu/)
      assert.equal(figure(text, 'sum'), 512 ** 3)
      return ''
    },
  },

  'out-of-memory': {
    async run(server) {
      const { state, text } = await server.run('--gpu 1', `python3 hold.py ${await partOf(server, 1.2)} 0`)
      assert.equal(state, 'Failed')
      assert.match(text, /The GPU's memory is full/)
      return ''
    },
  },

  assertion: {
    async run(server) {
      const lookup = 'import torch; print(torch.nn.Embedding(4, 4).cuda()(torch.tensor([9]).cuda()))'
      const { state, text } = await server.run('--gpu 1', `python3 -c '${lookup}'`)
      assert.equal(state, 'Failed')
      assert.match(text, /device-side assert/)
      // The driver logs an Xid for the script's mistake, which is no fault of the GPU.
      await assertHealthy(server)
      return ''
    },
  },

  'foreign-process': {
    async run(server) {
      const foreign = server.exec(server.python, ['hold.py', '1024', '10'])
      await eventually('the foreign process to be seen', async () =>
        (await server.ok('node', 'get', 'gpu-1')).includes('python'),
      )
      const id = await server.submit('--gpu 1', 'echo start $(date +%s.%N)')
      await server.ok('experiment', 'why', id)
      const gap =
        figure(succeeded(await server.ended(id)).text, 'start') - figure((await foreign).text, 'end')
      assert.ok(gap > 0, 'The job started beside the foreign process.')
      return `the job started ${gap.toFixed(1)} s after the process ended`
    },
  },

  handover: {
    async run(server) {
      const most = await partOf(server, 0.8)
      const first = await server.submit('--gpu 1', `python3 hold.py ${most} 1`)
      const second = await server.submit('--gpu 1', `echo start $(date +%s.%N); python3 hold.py ${most} 0`)
      const started = figure(succeeded(await server.ended(second)).text, 'start')
      const gap = started - figure(succeeded(await server.ended(first)).text, 'end')
      assert.ok(gap > 0, 'Two jobs had the GPU at the same time.')
      return `${gap.toFixed(1)} s from one job's last line to the next one's first`
    },
  },

  serving: {
    needs: ['transformers', 'fastapi', 'uvicorn', 'openai'],
    async run(server) {
      return whileServing(server, '--gpu-share 4Gi', async (expected) => {
        const ask = (fields: object) => {
          const body = JSON.stringify({ prompt: 'w1 w2 w3', max_tokens: 8, temperature: 0, ...fields })
          return server.ok('endpoint', 'call', 'chat', '--path', '/v1/completions', '--data', body)
        }
        // A request with a seed runs alone, and one with a temperature makes the batch sample.
        const [, ...answers] = await Promise.all([{ temperature: 1 }, {}, { seed: 1 }, {}, {}].map(ask))
        await ask({ temperature: 1 })
        for (const answer of [...answers, await ask({})])
          assert.ok(answer.includes(expected), `Expected the library's answer "${expected}" in ${answer}`)
        assert.doesNotMatch(await server.ok('endpoint', 'logs', 'chat'), /one request at a time/)
        const used = await usedMemory(server)
        assert.ok(used > 1024 && used <= 4096, `The model has ${used} MiB with a share of 4096 MiB.`)
        return `the model has ${used} MiB of its 4096 MiB`
      })
    },
  },

  preemption: {
    async run(server) {
      const most = await partOf(server, 0.8)
      const low = await server.submit('--gpu 1 --priority low', `python3 hold.py ${most} 300`)
      await server.holding(low)
      const command = `echo start $(date +%s.%N); python3 hold.py ${most} 0`
      const high = await server.submit('--gpu 1 --priority high', command)
      await server.later('the preemption', async () =>
        (await server.ok('experiment', 'events', low)).includes('experiment.preempted'),
      )
      const preempted = Date.now() / 1000
      const started = figure(succeeded(await server.ended(high)).text, 'start')
      return `the urgent job started ${(started - preempted).toFixed(1)} s after the preemption`
    },
  },

  shares: {
    needs: ['jax'],
    async run(server) {
      const used = new Map<string, number>()
      for (const framework of ['jax', 'torch']) {
        const before = await usedMemory(server)
        await server.holding(await server.submit('--gpu-share 3Gi', `python3 fill.py ${framework}`))
        const taken = (await usedMemory(server)) - before
        assert.ok(taken > 2048 && taken <= 3072, `${framework} took ${taken} MiB with a share of 3072 MiB.`)
        used.set(framework, taken)
      }
      const beyond = await server.run('--gpu-share 2Gi', 'python3 hold.py 2048 0')
      assert.match(beyond.text, /share of the GPU's memory is full/)
      return `JAX took ${used.get('jax')} MiB of 3072 MiB, and PyTorch ${used.get('torch')} MiB`
    },
  },

  'share-excess': {
    async run(server) {
      // Without the hooks, PyTorch is like a program that has no limit.
      const command = `SUBMARINE_NO_HOOKS=1 python3 hold.py ${await partOf(server, 0.5)} 300`
      const greedy = await server.submit(`--gpu-share ${await partOf(server, 0.2)}Mi`, command)
      await eventually('the warning', async () =>
        (await server.ok('logs', greedy)).includes('but its share is'),
      )
      assert.equal((await server.job(greedy)).state, 'Running')
      const other = await server.submit(`--gpu-share ${await partOf(server, 0.7)}Mi`, 'sleep 300')
      const started = Date.now()
      assert.match((await server.ended(greedy)).text, /took another task's share/)
      assert.equal((await server.job(other)).state, 'Running')
      return `stopped ${((Date.now() - started) / 1000).toFixed(0)} s after another job got that memory`
    },
  },
}

/** Stops what a check has left running, so that the next one finds a free GPU. */
export async function stopJobs(server: Server): Promise<void> {
  const { items } = await server.json<{ items: Experiment[] }>('experiment', 'list')
  const ids = items.filter(({ finished_at }) => !finished_at).map(({ id }) => id)
  if (!ids.length) return
  await server.cli('stop', ...ids)
  await server.cli('wait', ...ids)
}
