import { expect, test } from 'vitest'
import { ContainerPolicy } from '../../../contract/cluster/policy.ts'
import { policyOf, rulesOf } from './policy.ts'

test('editing another rule of the security policy leaves its network rules unchanged', () => {
  const policy = ContainerPolicy.parse({ network: { allow: ['10.0.0.5:2049'], deny: ['10.9.0.0/16'] } })
  const root = { kind: 'root', what: '', readOnly: false, for: ['*'] } as const
  expect(policyOf(rulesOf(policy), undefined, root)).toEqual({
    ...policy,
    root: ['*'],
    apt: ['*'],
    dockerfile: [],
    push: [],
  })
})
