/**
 * Retired terms, as regular expressions that match whole words in any case, and what to write instead. A term belongs
 * here only if it is almost always wrong. The optional third pattern exempts a line that uses the term correctly.
 */
export const retiredTerms: readonly (readonly [term: string, instead: string, unless?: RegExp])[] = [
  ['somebody|person|persons|people', '"user" or "users"'],
  ['sign(s|ed|ing)?[ -](in|out)|sign-ins', '"log in", "log out" or "login"'],
  ['(give|gives|gave|given|giving) way', '"preempt"'],
  ['(no|make|makes|made|making|enough) room', '"capacity", "free" or "insufficient"'],
  ['mend(s|ed|ing)?', '"fix" or "repair"'],
  ['(take|takes|took|taken|taking)( it| them)? back', '"revoke" or "undo"'],
  ['silent', '"unreachable" or "not responding"'],
  ['what waits', '"pending jobs"'],
  ['why it waits', '"pending reason"'],
  ['elders?', '"aging"'],
  ['of late', '"recently" or "fair share"'],
  [
    'kernel builds?|(build|builds|building|built|fetch|fetching|cached)( an?| the| its)? kernels?|kernels? (is|are|was|were)( not)? built',
    '"packages" or "package build"',
  ],
  ['folders?', '"directory"'],
  ['(?<!(certificate|certification) )authority', '"certificate authority" or "CA"', /id: 'Authority'/],
  ["(admin|member|viewer|user)('s)? ranks?", '"role" (a rank is a process index in distributed training)'],
]
