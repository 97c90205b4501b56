import { expect, test } from 'vitest'
import { ContainerPolicy } from '../../../contract/cluster/policy.ts'
import { policyOf, rulesOf } from './policy.ts'

test('preserves the network rules when another policy rule changes', () => {
  const policy = ContainerPolicy.parse({ network: { allow: ['10.0.0.5:2049'], deny: ['10.9.0.0/16'] } })
  const root = { kind: 'root', what: '', readOnly: false, for: ['*'] } as const
  expect(policyOf(rulesOf(policy), undefined, root)).toEqual({ ...policy, root: ['*'] })
})
