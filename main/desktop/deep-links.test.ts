import { describe, expect, it } from 'vitest'
import { followLink, holdLinks, linkIn, readLink } from './deep-links.ts'
import type { Profile } from './profiles.ts'

const lab: Profile = { id: 'c1', name: 'Lab', addresses: ['https://a:7460'] }
const other: Profile = { id: 'c2', name: 'other', addresses: ['https://b:7460'] }

describe('links to a page', () => {
  it.each([
    ['submarine://lab/experiments/exp-1', lab, '/experiments/exp-1'],
    ['submarine://c2', other, '/'],
    ['submarine://nobody/nodes', undefined, '/nodes'],
  ])('%s', (link, profile, page) => {
    expect(readLink(link, [lab, other])).toMatchObject({ profile, page })
  })

  it.each([
    'submarine://lab/api/v2/login',
    'submarine://lab/%61pi/v2/login',
    'submarine://lab/connect/',
    'submarine://lab//evil.example',
    'submarine://user@lab/nodes',
    'submarine://lab/a%zz',
    'submarine:///nodes',
    'https://lab/nodes',
  ])('%s is none', (link) => {
    expect(readLink(link, [lab])).toBeUndefined()
  })

  it('are found among the arguments of a start', () => {
    expect(linkIn(['/opt/console', '--flag', 'submarine://lab/'])).toBe('submarine://lab/')
    expect(linkIn(['/opt/console'])).toBeUndefined()
  })

  it('that come before anybody can open them are kept until then', () => {
    let come: (link: string) => void = () => undefined
    const opened: string[] = []
    const take = holdLinks((listener) => (come = listener))
    come('submarine://lab/nodes')
    expect(take((link) => opened.push(link))).toBe('submarine://lab/nodes')
    come('submarine://lab/')
    expect(opened).toEqual(['submarine://lab/'])
  })

  it('turn to their cluster first, or tell that it is not known', async () => {
    const done: unknown[] = []
    const switchCluster = async (id: string) => {
      done.push(`turn to ${id}`)
      // One on this computer, which does not run yet.
      return { starts: id === 'c3' }
    }
    const here: Profile = { id: 'c3', name: 'this-computer', addresses: ['http://127.0.0.1:1'] }
    const follow = (link: string) =>
      followLink(link, [lab, other, here], { switchCluster, go: (page) => done.push(page) })
    await follow('submarine://lab/nodes')
    await follow('submarine://other/nodes')
    await follow('submarine://new lab/nodes')
    await follow('submarine://new%20lab/nodes')
    await follow('submarine://this-computer/nodes')
    expect(done).toEqual([
      'turn to c1',
      '/nodes',
      'turn to c2',
      '/nodes',
      '/',
      '/connect?unknown=new%20lab',
      'turn to c3',
      '/connect',
    ])
  })
})
