import { readFileSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { Gpu } from '../../../contract/index.ts'
import { checkController } from '../../controllers/checks.ts'
import { shippedFiles } from '../../daemon/shipped-files.ts'
import { checkInstaller } from '../../node/environment/installers.ts'
import { createCa, createKeyAndRequest, signNode } from '../../pki/crypto/ca.ts'
import { admin, World } from '../testing/world.ts'
import { readSpec } from '../workloads/submit.ts'
import { wrongGpus } from './container-checks.ts'
import { createDoctor } from './doctor.ts'
import { judgeCertificate, judgeInstaller } from './host-checks.ts'

describe('the doctor', () => {
  it("fails a node certificate that expires soon or lacks the node's address", async () => {
    const [ca, { request }] = [await createCa('lab'), await createKeyAndRequest()]
    const pem = await signNode({ ca, request, cluster: 'c', member: 1, name: 'gpu-1', hosts: ['10.0.0.5'] })
    const now = Date.now()
    for (const host of ['10.0.0.5', 'gpu-1']) expect(judgeCertificate(pem, host, now).status).toBe('passed')
    expect(judgeCertificate(pem, '10.0.0.6', now).message).toMatch(/not valid for .* 10\.0\.0\.6/)
    expect(judgeCertificate(pem, '10.0.0.5', now + 340 * 86_400_000).message).toMatch(/valid only until/)
  })

  it.each([
    ['runs', '#!/bin/sh\necho uv 1.2.3', 'passed', 'uv 1.2.3 runs'],
    ['does not start', '#!/bin/sh\necho no loader >&2; exit 1', 'failed', 'no loader'],
    ['is missing', undefined, 'failed', 'need uv, which does not run: not found'],
  ])('reports a package installer that %s', async (_, script, status, text) => {
    const directory = await mkdtemp(path.join(os.tmpdir(), 'submarine-doctor-'))
    onTestFinished(async () => {
      vi.unstubAllEnvs()
      await rm(directory, { recursive: true })
    })
    const file = path.join(directory, 'uv')
    if (script) await writeFile(file, script, { mode: 0o755 })
    using _shipped = vi.spyOn(shippedFiles, 'uv', 'get').mockReturnValue(file)
    vi.stubEnv('PATH', directory)
    expect(judgeInstaller(await checkInstaller('uv'))).toMatchObject({
      status,
      message: expect.stringContaining(text),
    })
  })

  it('accepts a GPU only if the container can open it and nvidia-smi lists no other', () => {
    const gpu: Gpu = { uuid: 'GPU-aa', index: 0, vendor: 'nvidia', model: 'L4', memory: 1 }
    const device = (file: string, error: string | null = null) => ({ file, error })
    const devices = [device('/dev/nvidia0'), device('/dev/dri/renderD128')]
    const judge = (output: string, ok = true) => wrongGpus({ devices, smi: { ok, output } }, gpu)?.message
    expect(judge('GPU 0: L4 (UUID: GPU-aa)\n')).toBeUndefined()
    expect(judge('GPU 0: L4 (UUID: GPU-bb)\n')).toContain('GPU-bb')
    const mig = readFileSync(new URL('../../node/host/detect/fixtures/a100-mig.txt', import.meta.url), 'utf8')
    expect(judge(mig)).toContain('MIG-')
    expect(judge('Failed to initialize NVML: Unknown Error', false)).toContain('NVML: Unknown Error')
    expect(wrongGpus({ devices: [device('/dev/nvidia0', 'EPERM')], smi: null }, gpu)?.message).toContain(
      'EPERM',
    )
    expect(wrongGpus({ devices, smi: null }, undefined)?.message).toContain('/dev/nvidia0')
  })

  it('limits the reports and runs in progress on an agent', async () => {
    const doctor = createDoctor((await World.create(1)).deps(), { note: async () => undefined })
    const results = await Promise.allSettled([1, 2, 3, 4].map(() => doctor.report(admin, [])))
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'fulfilled', 'rejected'])
    await expect(doctor.report(admin, [])).resolves.toMatchObject({ nodes: [{ name: 'host-1' }] })
  })

  it('stops and deletes a test job whose agent has died, after its time limit', async () => {
    const { cluster } = await World.create(1)
    const spec = await readSpec(cluster, admin, { name: 'doctor', command: 'true', timeout: '120s' })
    await cluster.propose({ type: 'workload.create', kind: 'check', id: 'c', spec, owner: 'admin' }, admin)
    const controller = checkController()
    expect([...controller.all(cluster.state())]).toEqual(['c'])
    const states = []
    for (const now of [0, 120_000, 180_000, 180_000]) {
      for (const command of controller.reconcile(cluster.state(), 'c', now).commands ?? [])
        await cluster.propose(command, admin)
      states.push(cluster.state().workloads.get('c')?.state)
    }
    expect(states).toEqual(['Accepted', 'Accepted', 'Stopped', undefined])
  })
})
