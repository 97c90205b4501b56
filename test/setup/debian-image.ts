// A stand-in for the python:3.x images that needs no registry: Debian with apt, Python (pip, venv and headers), gcc,
// g++, make and git. It has no libGL.
import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import type Docker from 'dockerode'

export const debianImage = 'lab/debian-python:3'

const script = path.join(import.meta.dirname, 'debian-image.sh')
const cache = path.join(import.meta.dirname, '../../node_modules/.cache/debian-image')

/** Returns the path of the root file system as a tar file. The first call takes minutes, and needs root and debootstrap. */
export async function debianArchive(): Promise<string> {
  const archive = path.join(cache, `${hash('sha256', await readFile(script)).slice(0, 16)}.tar`)
  await promisify(execFile)('bash', [script, archive])
  return archive
}

/** Loads the image into an engine as `name`, which includes a tag. Throws the engine's message if that fails. */
export async function loadDebianImage(docker: Docker, name = debianImage): Promise<void> {
  const changes = 'ENV PATH=/usr/local/bin:/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8'
  const archive = createReadStream(await debianArchive())
  const progress = await text(await docker.importImage(archive, { repo: name, changes }))
  if (progress.includes('"error"')) throw new Error(`Cannot load ${name}: ${progress}`)
}
