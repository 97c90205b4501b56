// Models that stay on a host, with the real llama.cpp and a cache that the real huggingface_hub writes.
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Experiment } from '../../../contract/index.ts'
import { allOf, needs, outside } from '../../setup/needs.ts'
import { pythonEnvironment } from '../../setup/python.ts'
import { exec, ServingCluster, small } from '../serving/cluster.ts'
import { buildLlamaImage, llamaImage, llamaPrefix, smolGguf } from '../serving/programs.ts'

const llama = (needs.engine.skip ? undefined : llamaPrefix()) ?? ''
const hub = (llama && pythonEnvironment('huggingface-hub==2.9.0')) ?? ''
const patiently = { timeout: 180_000, interval: 2000 }

/** Only downloads through Xet go to the blob store that all repositories share, so this moves the weights there itself. */
const download = `
import os, sys
from huggingface_hub import snapshot_download
from huggingface_hub.utils._shared_blobs import publish_blob_to_shared_store
names = ["config.json", "model.safetensors", "1_Pooling/*"]
snapshot = snapshot_download("sentence-transformers/all-MiniLM-L6-v2", cache_dir=sys.argv[1], allow_patterns=names)
blob = os.path.realpath(snapshot + "/model.safetensors")
if "/models--" in blob:
    assert publish_blob_to_shared_store(blob_path=blob, xet_hash="a" * 64, cache_dir=os.path.realpath(sys.argv[1]), expected_size=os.path.getsize(blob))
print(snapshot.replace(os.path.realpath(sys.argv[1]), sys.argv[1]))`

describe(
  'models on host paths',
  { ...allOf(needs.engine, outside(!!hub, 'conda-forge and PyPI')), timeout: 600_000 },
  () => {
    let cluster: ServingCluster
    let data: string
    const shard = (n: number) => `my models/smol-0000${n}-of-00002.gguf`
    const options = ['--name', 'chat', '--cpu', '1', '--', '--ctx-size', '256']

    const sh = (script: string, cwd = data) => exec('sh', ['-ec', script], { cwd })
    const serve = (name: string) => cluster.attempt(['serve', '--host-path', `${data}/${name}`, ...options])
    const allow = (subjects: string[]) =>
      cluster.hosts.cli(
        ['admin', 'policy', 'set', '-'],
        JSON.stringify({ mounts: [{ path: data, for: subjects }] }),
      )
    const reasons = async () =>
      (await cluster.endpoint('chat')).replicas.map(({ reason }) => reason?.message).join()
    async function expectAnswer() {
      const json = { model: 'chat', prompt: 'One, two, three,', max_tokens: 1, temperature: 0 }
      expect(await (await cluster.request('gpu-1', '/v1/completions', { json })).text()).toContain('four')
    }

    beforeAll(async () => {
      cluster = await ServingCluster.start({}, [], 2)
      // The hosts share one file system, but no agent mounts its own data directory. Only gpu-2 has these files.
      await sh('mkdir -m 755 gpu-1/agent/raid; ln -s gpu-1/agent/raid data', cluster.hosts.directory)
      data = path.join(cluster.hosts.directory, 'data')
      await allow(['*'])
      await buildLlamaImage(cluster.hosts.machine('gpu-2').engine.docker, llama)
      await cluster.cli('endpoint', 'runtime', 'set', 'llama.cpp', '--image', llamaImage)
      await sh(`mkdir 'my models'; cp '${await smolGguf()}' sha256-6a07
      ${llama}/bin/llama-gguf-split --split-max-tensors 150 sha256-6a07 'my models/smol'; chmod -R a+rX .`)
    }, 600_000)
    afterAll(() => cluster?.stop())

    it('serves a split GGUF file on the node that has it, and copies nothing', async () => {
      for (const _ of ['first', 'again'])
        expect(await serve(shard(1))).toMatchObject({
          stderr: expect.stringContaining('Using model admin/smol@1.'),
          stdout: expect.stringContaining('(revision 1)'),
        })
      await expectAnswer()
      expect(await cluster.nodesOf('chat')).toEqual(['gpu-2'])
      const copies = await sh('find gpu-*/agent/blobs gpu-*/agent/tasks -size +1M', cluster.hosts.directory)
      expect(copies.stdout).toBe('')
    })

    it('keeps serving when an update names a missing, incomplete or unreadable model', async () => {
      await sh(`mkdir -m 755 half; ln '${shard(1)}' half; install -m 600 /dev/null private.gguf`)
      expect((await serve('typo.gguf')).stderr).toContain(`${data}/typo.gguf does not exist`)
      expect((await serve('half')).stderr).toContain('smol-00002-of-00002.gguf is missing')
      expect((await serve('private.gguf')).stderr).toContain(`permission denied for ${data}/private.gguf`)
      await expectAnswer()
    })

    it('starts no replica from changed or absent files, and recovers when they are back', async () => {
      await sh(`mv '${shard(2)}' original; install -m 644 /dev/null '${shard(2)}'`)
      const changed = `${shard(2)} has changed since the model was registered`
      expect((await cluster.attempt(['serve', 'smol@1', ...options])).stderr).toContain(changed)
      await cluster.cli('endpoint', 'restart', 'chat', '--detach')
      await expect.poll(reasons, patiently).toContain(changed)
      await expectAnswer()
      await sh(`mv 'my models' away; mv original 'away/${path.basename(shard(2))}'`)
      await expect.poll(reasons, patiently).toContain(`${shard(1)} does not exist`)
      await sh("mv away 'my models'")
      await expect.poll(() => cluster.endpoint('chat'), patiently).toMatchObject({ stable_revision: 2 })
    })

    it('tells a caller at once that an idle endpoint has lost its files', async () => {
      await cluster.cli('endpoint', 'scale', 'chat', '--min-replicas', '0', '--idle-timeout', '1s')
      await expect.poll(() => cluster.nodesOf('chat'), patiently).toEqual([])
      await sh("mv 'my models' away")
      await cluster.cli('endpoint', 'scale', 'chat', '--min-replicas', '1')
      await expect.poll(reasons, patiently).toContain(`${shard(1)} does not exist`)
      const signal = AbortSignal.timeout(30_000)
      const response = await cluster.request('gpu-1', '/endpoints/admin/chat/health', { signal })
      expect([response.status, await response.text()]).toEqual([
        503,
        expect.stringContaining('does not exist'),
      ])
      await sh("mv away 'my models'")
      await expect.poll(() => cluster.nodesOf('chat'), patiently).toHaveLength(1)
    })

    it('serves a GGUF file without an extension, as Ollama stores it', async () => {
      expect(await serve('sha256-6a07')).toMatchObject({ code: 0 })
      await expectAnswer()
    })

    it('gives a job the files of a Hugging Face cache, if its user can read them', async () => {
      const snapshot = (await exec(path.join(hub, 'python'), ['-c', download, `${data}/hub`])).stdout.trim()
      await sh(`mkdir ../${'0'.repeat(40)}; chmod -R a+rX ${data}/hub`, snapshot)
      const register = (from: string) => cluster.hosts.json('model', 'register', 'mini', '--host-path', from)
      for (const from of [path.join(snapshot, '../..'), snapshot])
        expect(await register(from)).toMatchObject({
          version: 1,
          format: 'transformers',
          source: { path: snapshot, node: 'gpu-2' },
        })
      const count = 'cat config.json 1_Pooling/config.json model.safetensors | wc -c'
      const run = ['run', '--no-upload', ...small, '--model', 'mini']
      const printed = await cluster.cli(...run, '--', 'sh', '-c', `cd $SUBMARINE_MODEL; ${count}`)
      expect(printed).toContain((await sh(count, snapshot)).stdout)

      // safetensors 0.8 saves with this mode: https://github.com/safetensors/safetensors/issues/782
      await sh('chmod 600 model.safetensors', snapshot)
      await cluster.cli(...run, '--name', 'denied', '--detach', '--', 'true')
      await expect
        .poll(
          async () => (await cluster.hosts.json<Experiment>('experiment', 'get', 'denied')).reason?.message,
          patiently,
        )
        .toContain(`permission denied for ${snapshot}/model.safetensors`)
    })

    it('starts no replica once the policy denies the path', async () => {
      await allow([])
      expect((await cluster.attempt(['endpoint', 'restart', 'chat'])).stderr).toContain(
        'does not allow admin',
      )
    })
  },
)
