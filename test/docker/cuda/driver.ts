// Builds driver.c, and gives it to the containers of a `gpuHost`.
import { execFile } from 'node:child_process'
import { chmod, mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import type { DriverScripts } from '../gpu-host.ts'

export type Fault = `${'fail' | 'hang' | 'slow'}-${'Lock' | 'Checkpoint' | 'Restore' | 'Unlock'}`

export interface StandInDriver extends DriverScripts {
  /** Makes the next such call fail, hang or take three seconds. */
  inject(fault: Fault): Promise<void>
  /** Whether a call has met the fault. It is withdrawn if none has. */
  withdraw(fault: Fault): Promise<boolean>
  /** Makes nvidia-smi wait until the result is disposed of. */
  delayReadings(): Promise<AsyncDisposable>
  /** Returns what the real driver would not have survived. */
  violations(): Promise<string>
}

/** Containers have the job as `/gpu/train`. */
export async function standInDriver(root: string): Promise<StandInDriver> {
  const shared = path.join(root, 'driver')
  await mkdir(shared, { recursive: true })
  await chmod(shared, 0o777)
  await writeFile(`${shared}/violations`, '')
  await chmod(`${shared}/violations`, 0o666)
  const source = path.join(import.meta.dirname, 'driver.c')
  const build = (name: string, ...flags: string[]) =>
    promisify(execFile)('cc', ['-std=gnu2x', '-w', ...flags, '-o', `${shared}/${name}`, source])
  await Promise.all([
    build('libcuda.so.1', '-shared', '-fPIC'),
    build('smi', '-DSMI'),
    build('train', '-DTRAIN', '-static'),
  ])
  const libraries = `$rootfs/usr/lib/${os.machine()}-linux-gnu`
  return {
    log: `while [ -e '${shared}/wait' ]; do sleep 0.05; done; '${shared}/smi' '${shared}' <"$log"`,
    hook: `nsenter -t "$pid" -m sh -c "mkdir -p $rootfs/gpu ${libraries}; mount --bind ${shared} $rootfs/gpu; cp ${shared}/libcuda.so.1 ${libraries}"`,
    inject: (fault) => writeFile(`${shared}/${fault}`, ''),
    withdraw: (fault) =>
      rm(`${shared}/${fault}`).then(
        () => false,
        () => true,
      ),
    delayReadings: async () => (
      await writeFile(`${shared}/wait`, ''),
      { [Symbol.asyncDispose]: () => rm(`${shared}/wait`) }
    ),
    violations: () => readFile(`${shared}/violations`, 'utf8'),
  }
}
