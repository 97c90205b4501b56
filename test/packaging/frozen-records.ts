// The records that releases since 0.4 store: the trash, continued jobs and handovers.
import { mkdtemp, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect } from 'vitest'
import { type Access, submarine } from './frozen-files.ts'

const run = ['run', '--no-upload', '--cpu', '0.1', '--memory', '64Mi']
const json = async (access: Access, ...args: string[]): Promise<unknown> =>
  JSON.parse(await submarine(access, ...args, '-o', 'json'))

async function fillTrash(access: Access): Promise<void> {
  await submarine(access, 'experiment', 'delete', 'deleted')
  await submarine(access, 'experiment', 'delete', 'pruned', '--path', 'file')
  await submarine(access, 'dataset', 'delete', 'deleted')
}

/** The cluster must have the user ana. */
export async function storeRecords(access: Access): Promise<void> {
  const script = 'cd $SUBMARINE_OUTPUT; echo epoch >> file; test $(wc -l < file) -gt 1'
  await expect(submarine(access, ...run, '--name', 'retried', '--', script)).rejects.toThrow()
  await submarine(access, 'experiment', 'retry', 'retried')
  await submarine(access, ...run, '--name', 'resumed', '--resume', 'retried', '--', script)

  for (const name of ['deleted', 'pruned'])
    await submarine(
      access,
      ...run,
      '--name',
      name,
      '--',
      `cd $SUBMARINE_OUTPUT; echo ${name} | tee file other`,
    )
  for (const name of ['deleted', 'given']) {
    const upload = await mkdtemp(path.join(access.directory, 'upload-'))
    await writeFile(path.join(upload, 'file'), `${name} data`)
    await submarine(access, 'dataset', 'set', name, '--upload', upload)
  }
  await submarine(access, 'admin', 'hand-over', 'dataset', 'admin/given', '--to', 'user:ana', '--yes')
  await fillTrash(access)
}

/** Restores the trash, and checks all records and their files. It then fills the trash again for the next check. */
export async function verifyRecords(access: Access): Promise<void> {
  const { items } = (await json(access, 'trash', 'list')) as { items: { id: string }[] }
  expect(items).toHaveLength(3)
  await submarine(access, 'trash', 'restore', ...items.map(({ id }) => id))

  expect(await json(access, 'experiment', 'get', 'retried')).toMatchObject({ tasks: [{ attempt: 2 }] })
  expect(await json(access, 'dataset', 'get', 'admin/given')).toMatchObject({ owner: 'ana' })
  for (const [kind, name, content] of [
    ['experiment', 'retried', 'epoch\n'.repeat(2)],
    ['experiment', 'resumed', 'epoch\n'.repeat(3)],
    ['experiment', 'deleted', 'deleted\n'],
    ['experiment', 'pruned', 'pruned\n'],
    ['dataset', 'deleted', 'deleted data'],
    ['dataset', 'admin/given', 'given data'],
  ] as const) {
    const to = await mkdtemp(path.join(access.directory, 'download-'))
    const file = path.join(to, 'file')
    const target = kind === 'dataset' ? ['file', '--to', file] : ['--to', to]
    await submarine(access, kind, 'download', name, ...target)
    expect(await readFile(file, 'utf8'), `${kind} ${name}`).toBe(content)
  }
  await fillTrash(access)
}
