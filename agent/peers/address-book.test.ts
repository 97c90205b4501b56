import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { AddressBook, setPeer } from './address-book.ts'
import { cleanUp, later, Lines, scratchFolder } from './testing/agent.ts'

afterEach(cleanUp)

async function book(data?: string, state = new Map([[2, '10.0.0.2:7460']])) {
  const lines = new Lines()
  const directory = data ?? (await scratchFolder())
  const opened = await AddressBook.open({ data: directory, state: () => state, log: lines.log })
  later(() => opened.saved())
  return { folder: directory, lines, book: opened }
}

test("orders a node's addresses: manually set first, then discovered, then registered", async () => {
  const { book: addresses, folder } = await book()
  expect(await addresses.of(2)).toEqual(['10.0.0.2:7460'])
  addresses.learn(2, '10.0.0.5:7460', '10.0.0.6')
  expect(await addresses.of(2)).toEqual(['10.0.0.5:7460', '10.0.0.6:7460', '10.0.0.2:7460'])
  await setPeer(folder, 2, '10.0.0.6:7460')
  expect(await addresses.of(2)).toEqual(['10.0.0.6:7460', '10.0.0.5:7460', '10.0.0.2:7460'])
  await setPeer(folder, 2, undefined)
  expect(await addresses.of(2)).toEqual(['10.0.0.5:7460', '10.0.0.6:7460', '10.0.0.2:7460'])
  expect(await addresses.of(9)).toEqual([])
})

test('an agent remembers the initial and discovered addresses of other nodes after a restart', async () => {
  const { book: addresses, folder } = await book()
  addresses.learn(3, '[2001:db8::3]:7460', '2001:db8::4')
  addresses.learn(4, 'host-4:7460', '::ffff:10.0.0.4')
  await addresses.saved()
  const again = (await book(folder)).book
  expect(await again.of(3)).toEqual(['[2001:db8::3]:7460', '[2001:db8::4]:7460'])
  expect(await again.of(4)).toEqual(['host-4:7460', '10.0.0.4:7460'])

  const fresh = await scratchFolder()
  await AddressBook.seed(fresh, [{ member: 1, address: '10.0.0.1:7460' }])
  expect(await (await book(fresh)).book.of(1)).toEqual(['10.0.0.1:7460'])
})

test("notifies listeners of a node's address only if the address is new", async () => {
  const { book: addresses } = await book()
  const notified: number[] = []
  const stop = addresses.onLearned((member) => notified.push(member))
  addresses.learn(2, '10.0.0.5:7460', '10.0.0.5')
  addresses.learn(2, '10.0.0.5:7460', '10.0.1.5')
  addresses.learn(2, '10.0.0.5:7460', '10.0.0.5')
  addresses.learn(2, '10.0.0.5:7460', '10.0.1.5')
  expect(notified).toEqual([2, 2])
  addresses.learn(2, '10.0.0.9:7460')
  expect(notified).toEqual([2, 2, 2])
  expect((await addresses.of(2))[0]).toBe('10.0.0.9:7460')
  stop()
  addresses.learn(2, '10.0.0.10:7460')
  expect(notified).toHaveLength(3)
})

test('retains only the four most recently discovered addresses of another node', async () => {
  const { book: addresses } = await book()
  for (let i = 1; i < 20; i++) addresses.learn(2, `10.0.0.${i}:7460`, `10.0.1.${i}`)
  expect(await addresses.of(2)).toEqual([
    '10.0.0.19:7460',
    '10.0.1.19:7460',
    '10.0.0.18:7460',
    '10.0.1.18:7460',
    '10.0.0.2:7460',
  ])
})

test.each(['', 'nonsense', '10.0.0.1', '10.0.0.1:0', '10.0.0.1:99999', 'a b:1', '::1:7460', '[nope]:1'])(
  'rejects the invalid peer address %j',
  async (address) => {
    const { book: addresses, folder } = await book()
    await expect(setPeer(folder, 2, address)).rejects.toMatchObject({ code: 'invalid_request' })
    addresses.learn(2, address, '10.0.0.9')
    expect(await addresses.of(2)).toEqual(['10.0.0.2:7460'])
  },
)

test('the set-peer command rejects an invalid Raft member ID', async () => {
  const { folder } = await book()
  for (const member of [0, -1, 1.5, NaN])
    await expect(setPeer(folder, member, 'a:1')).rejects.toMatchObject({ code: 'invalid_request' })
})

test('warns once about a corrupt peers.json and uses its previous contents', async () => {
  const { book: addresses, folder, lines } = await book()
  await setPeer(folder, 2, '10.0.0.7:7460')
  await addresses.of(2)
  await writeFile(join(folder, 'peers.json'), '{"2": 5}')
  expect((await addresses.of(2))[0]).toBe('10.0.0.7:7460')
  expect((await addresses.of(2))[0]).toBe('10.0.0.7:7460')
  expect(lines.all.filter((line) => line.includes('peers.json; using its previous contents'))).toHaveLength(1)
  await expect(setPeer(folder, 3, 'a:1')).rejects.toThrow(/peers\.json/)
  expect(await readFile(join(folder, 'peers.json'), 'utf8')).toBe('{"2": 5}')
})

test('an agent ignores a corrupt file of discovered node addresses', async () => {
  const directory = await scratchFolder()
  await writeFile(join(directory, 'peers-learned.json'), 'x')
  const { book: addresses, lines } = await book(directory)
  expect(await addresses.of(2)).toEqual(['10.0.0.2:7460'])
  await lines.with('cannot read the saved peer addresses')
})

test("an agent tries a node's address last if it learned the address from a third node", async () => {
  const { book: addresses } = await book()
  const notified: number[] = []
  addresses.onLearned((member) => notified.push(member))
  addresses.learn(2, '10.0.0.5:7460')
  for (let second = 0; second < 3; second++)
    for (const address of ['10.0.0.8:7460', '10.0.0.9:7460', '10.0.0.5:7460', '10.0.0.2:7460', 'nonsense'])
      addresses.hint(2, address)
  expect(await addresses.of(2)).toEqual(['10.0.0.5:7460', '10.0.0.2:7460', '10.0.0.9:7460', '10.0.0.8:7460'])
  expect(notified).toEqual([2, 2, 2])
  expect(addresses.learned()).toEqual([[2, '10.0.0.5:7460']])
})

test('tells other nodes both the manually set and the discovered address of a node', async () => {
  const directory = await scratchFolder()
  await setPeer(directory, 2, '10.0.0.6:7460')
  const { book: addresses } = await book(directory)
  addresses.learn(2, '10.0.0.5:7460')
  expect(addresses.learned()).toEqual([
    [2, '10.0.0.5:7460'],
    [2, '10.0.0.6:7460'],
  ])
})
