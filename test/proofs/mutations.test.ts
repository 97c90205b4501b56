// Plants each known Raft bug (test/raft-simulation/mutations) and checks that the simulation finds it.
import { expect, test } from 'vitest'
import { hunt, readMutations } from '../raft-simulation/mutants.ts'

/** These must be found within 50 seeds, and the others within 500. */
const obvious = ['ack-before-sync', 'checksum-not-looked-at', 'even-quorum', 'leader-counts-itself']

test.each(await readMutations())(
  'the simulation detects the deliberately inserted Raft bug $name',
  async (mutation) => {
    const found = await hunt(mutation, obvious.includes(mutation.name) ? 50 : 500)
    expect(found.violation).toBeDefined()
  },
)
