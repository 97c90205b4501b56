import { describe, expect, test } from 'vitest'
import { sharingText, withoutShare, withShare } from './sharing.ts'

describe('sharing', () => {
  test('the sharing dialog changes or removes the access that a user already has', () => {
    const once = withShare([], { with: 'user:ana', level: 'read' })
    const both = withShare(once, { with: 'team:bio', level: 'run' })
    expect(withShare(both, { with: 'user:ana', level: 'write' })).toEqual([
      { with: 'team:bio', level: 'run' },
      { with: 'user:ana', level: 'write' },
    ])
    expect(withoutShare(both, 'user:ana')).toEqual([{ with: 'team:bio', level: 'run' }])
  })

  test('summarizes in one line who can access a shared object', () => {
    const shares = [
      { with: 'user:ana', level: 'read' },
      { with: 'team:bio', level: 'run' },
    ] as const
    expect(sharingText({ visibility: 'private', shares: [] }, null)).toBe('not shared')
    expect(sharingText({ visibility: 'private', shares: [...shares] }, null)).toBe('ana, team bio')
    expect(sharingText({ visibility: 'team', shares: [] }, 'vision')).toBe('team vision')
    expect(sharingText({ visibility: 'everyone', shares: [...shares] }, 'vision')).toBe(
      'everyone, ana, team bio',
    )
  })
})
