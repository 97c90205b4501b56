// Runs the suite for a real GPU, or packs it for a server without internet or Docker. See docs/testing.md.
import { execFileSync } from 'node:child_process'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { runKit, stageKit } from './kit.ts'
import { addPrograms } from './programs.ts'

const { values, positionals: checks } = parseArgs({
  options: { pack: { type: 'string' } },
  allowPositionals: true,
})

await using directory = await mkdtempDisposable(path.join(tmpdir(), 'submarine-gpu-kit-'))
const kit = path.join(directory.path, 'submarine-gpu')
await stageKit(kit)
if (values.pack) {
  await addPrograms(path.join(kit, 'programs'))
  execFileSync('tar', ['-czf', values.pack, '-C', directory.path, 'submarine-gpu'], { stdio: 'inherit' })
  console.log(`On the server, unpack ${values.pack} and run submarine-gpu/run.sh as root.`)
} else process.exitCode = runKit(kit, checks)
