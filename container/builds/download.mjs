// Downloads the source of an ADD instruction: download.mjs URL FILE [CHECKSUM]. Prints the cause if that fails.
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import process from 'node:process'

const [url, file, checksum] = process.argv.slice(2)
try {
  const response = await globalThis.fetch(url, { headers: { 'accept-encoding': 'identity' } })
  if (!response.ok) throw new Error(`HTTP ${response.status}`)
  await writeFile(file, response.body ?? '')
  if (checksum) {
    const hash = createHash('sha256')
    for await (const chunk of createReadStream(file)) hash.update(chunk)
    const found = `sha256:${hash.digest('hex')}`
    if (found !== checksum) throw new Error(`its checksum is ${found}, expected ${checksum}`)
  }
} catch (error) {
  process.stdout.write(error.cause?.message || error.message, () => process.exit(1))
}
