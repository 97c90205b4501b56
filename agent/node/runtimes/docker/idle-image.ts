import { hash } from 'node:crypto'
import { Readable } from 'node:stream'
import type Docker from 'dockerode'
import { tarArchive } from '../../../../contract/trees/tar-writer.ts'
import { gone } from '../../host/docker-engine.ts'
import { flushImages } from './flush.ts'

/** The tag of the idle image, which each agent builds for itself. */
export const idleImage = 'submarine-idle:1'
export const idleProgram = '/idle'

/** Wait for a signal, again and again: pause() on x86-64; on arm64, which has none, ppoll() of nothing. */
const loops: Partial<Record<NodeJS.Architecture, { readonly machine: number; readonly code: string }>> = {
  // mov eax, 34; syscall; jmp back
  x64: { machine: 62, code: 'b8220000000f05ebf7' },
  // mov x8, #73; mov x0…x3, #0; svc #0; b back
  arm64: { machine: 183, code: '280980d2000080d2010080d2020080d2030080d2010000d4faffff17' },
}

/** rt_sigaction(SIGCHLD, { SIG_IGN }, NULL, 8), after which the kernel reaps the children that exit. */
const ignoreChildren: Partial<Record<NodeJS.Architecture, string>> = {
  // push 0 (three times); push 1; mov edi, 17; mov rsi, rsp; xor edx, edx; mov r10d, 8; mov eax, 13; syscall
  x64: '6a006a006a006a01bf110000004889e631d241ba08000000b80d0000000f05',
  // mov x0, #1; push xzr, xzr; push x0, xzr; mov x0, #17; mov x1, sp; mov x2, #0; mov x3, #8; mov x8, #134; svc #0
  arm64: '200080d2ff7fbfa9e07fbfa9200280d2e1030091020080d2030180d2c81080d2010000d4',
}

/** Like `idleBinary`, for process 1 of a container in which other programs run. It leaves no zombie processes. */
export const reaperBinary = (architecture = process.arch): Buffer | undefined =>
  idleBinary(architecture, ignoreChildren[architecture])

/**
 * Returns a minimal program that does nothing (129 bytes on x86-64), so that the idle image needs no registry or
 * compiler. Returns undefined for other architectures than the supported ones.
 */
export function idleBinary(
  architecture: NodeJS.Architecture = process.arch,
  prologue = '',
): Buffer | undefined {
  const loop = loops[architecture]
  if (!loop) return undefined
  const headers = 64 + 56
  const base = 0x400000n
  const code = Buffer.from(prologue + loop.code, 'hex')
  const size = BigInt(headers + code.length)
  const file = Buffer.alloc(headers)
  // ELF, 64 bits, little endian, version 1
  file.write('\x7fELF\x02\x01\x01', 'latin1')
  file.writeUInt16LE(2, 16) // an executable
  file.writeUInt16LE(loop.machine, 18)
  file.writeUInt32LE(1, 20)
  file.writeBigUInt64LE(base + BigInt(headers), 24) // where it begins
  file.writeBigUInt64LE(64n, 32) // where the program header lies
  file.writeUInt16LE(64, 52)
  file.writeUInt16LE(56, 54)
  file.writeUInt16LE(1, 56)
  // The one segment: the whole file, to be read and run
  file.writeUInt32LE(1, 64)
  file.writeUInt32LE(5, 68)
  file.writeBigUInt64LE(base, 80)
  file.writeBigUInt64LE(base, 88)
  file.writeBigUInt64LE(size, 96)
  file.writeBigUInt64LE(size, 104)
  file.writeBigUInt64LE(0x10000n, 112)
  return Buffer.concat([file, code])
}

/**
 * Makes sure that the engine has the idle image, and returns its id. The tag is not trusted: an image counts only if
 * its one layer is the archive built here. Returns undefined on processors for which no idle program is known.
 */
export async function loadIdleImage(docker: Docker): Promise<string | undefined> {
  const program = idleBinary()
  if (!program) return undefined
  const layer = tarArchive([{ path: idleProgram.slice(1), type: 'File', mode: 0o755, content: program }])
  const verifiedId = async () => {
    const found = await docker.getImage(idleImage).inspect().catch(gone)
    return found?.RootFS.Layers?.join() === digestOf(layer) ? found.Id : undefined
  }
  const present = await verifiedId()
  if (present) return present
  try {
    const progress = await docker.loadImage(Readable.from([archiveOf(layer)]))
    await new Promise<void>((resolve, reject) => {
      docker.modem.followProgress(progress, (error) => (error ? reject(error) : resolve()))
    })
  } catch (error) {
    // The containerd image store can refuse one of two concurrent loads.
    if (!(await verifiedId())) throw error
  }
  await flushImages(docker)
  return verifiedId()
}

const digestOf = (layer: Buffer) => `sha256:${hash('sha256', layer)}`

/** Unlike an import, this archive has no date. Concurrent loads give one image, instead of replacing each other's. */
function archiveOf(layer: Buffer): Buffer {
  const architecture = process.arch === 'x64' ? 'amd64' : process.arch
  const config = {
    architecture,
    os: 'linux',
    config: {},
    rootfs: { type: 'layers', diff_ids: [digestOf(layer)] },
  }
  const manifest = [{ Config: 'config.json', RepoTags: [idleImage], Layers: ['layer.tar'] }]
  const file = (path: string, content: Buffer) => ({ path, type: 'File', mode: 0o644, content }) as const
  return tarArchive([
    file('config.json', Buffer.from(JSON.stringify(config))),
    file('manifest.json', Buffer.from(JSON.stringify(manifest))),
    file('layer.tar', layer),
  ])
}
