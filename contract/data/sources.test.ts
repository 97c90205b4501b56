import { describe, expect, test } from 'vitest'
import { parseSpec } from '../workload/spec.ts'
import { specToInput } from '../workload/spec-to-input.ts'
import { isBelowUrl, parseDataUrl } from './url.ts'

const read = (fields: object) => parseSpec({ name: 'x', command: 'true', ...fields })
const errorOf = (fields: object) => {
  const parsed = read(fields)
  return 'errors' in parsed ? `${parsed.errors[0]?.pointer}: ${parsed.errors[0]?.message}` : 'accepted'
}

describe('code sources', () => {
  test.each([
    ['https://git.lab/a.git#v2', { url: 'https://git.lab/a.git', sync_mode: 'git', ref: 'v2' }],
    ['git@git.lab:team/a', { sync_mode: 'git' }],
    ['ssh://git@git.lab:2222/a', { sync_mode: 'git' }],
    ['https://files.lab/a.zip', { sync_mode: 'http' }],
    ['abfss://box@lab.dfs.core.windows.net/a.tar', { sync_mode: 'abfs' }],
    ['/data/a.tar', { sync_mode: 'local' }],
  ])('parses the source code URL %s', (url, code) =>
    expect(read({ code: { url } })).toMatchObject({ spec: { code } }),
  )

  test.each([
    ['https://ana:hunter2@git.lab/a.git', 'must not contain a password'],
    ['https://ghp_token@git.lab/a.git', 'must not contain a password'],
    ['s3://key:hunter2@bucket/a.tar', 'must not contain a password'],
    ['file:///var/lib/submarine/a.git', 'expected a URL that begins with'],
    ['ext::sh -c id.git', 'expected a URL that begins with'],
    ['ssh://-oProxyCommand=id/a.git', 'expected a URL that begins with'],
    ['https://git.lab/a.git#--upload-pack=id', 'expected one branch'],
    ['https://localhost:7460/a.git', 'loopback'],
    ['http://2130706433/a.tar', 'loopback'],
    ['http://[::ffff:127.0.0.1]/a.tar', 'loopback'],
    ['http://169.254.169.254/latest', 'link-local'],
    ['/data/../etc/shadow', 'expected a path without'],
    ['nfs://../a.tar', 'expected s3://'],
  ])('rejects the source code URL %s', (url, cause) => {
    expect(errorOf({ code: { url } })).toMatch(new RegExp(`^/code/url: .*${cause}`))
    expect(errorOf({ code: { url } })).not.toMatch(/hunter2|ghp_/)
  })

  test('rejects a spec whose sync_mode does not match the type of its source code URL', () => {
    expect(errorOf({ code: { sync_mode: 'hdfs', url: 's3://a/b.tar' } })).toBe(
      '/code/sync_mode: expected s3 for this URL',
    )
  })
})

test('splits the URL of a data source into its storage and object key', () => {
  expect(parseDataUrl('s3://bucket/a b/')).toEqual({ type: 's3', authority: 'bucket', key: 'bucket/a b' })
  expect(parseDataUrl('abfs://box@lab.dfs.core.windows.net/a')).toEqual({
    type: 'azure',
    authority: 'lab',
    key: 'box/a',
  })
  expect(parseDataUrl('hdfs:///user/a')).toEqual({ type: 'hdfs', authority: '', key: 'user/a' })
})

test('a data source URL matches a prefix only with the same scheme, host and parent path', () => {
  expect(isBelowUrl('git@git.lab:team/a.git', 'ssh://git.lab/team')).toBe(true)
  for (const url of [
    'https://git.lab.evil/team/a',
    'http://git.lab/team/a',
    'https://git.lab/team2/a',
    'https://git.lab/team/../a',
  ])
    expect(isBelowUrl(url, 'https://git.lab/team'), url).toBe(false)
})

test('rejects a spec that mounts a dataset and downloaded data at overlapping paths', () => {
  expect(
    errorOf({ datasets: ['a:/data'], localize_artifacts: [{ url: 's3://b/c', target: '/data/c' }] }),
  ).toContain('/localize_artifacts/0: the target /data/c overlaps /data')
})

test('accepts a SQL job spec that has a query instead of a command', () => {
  const parsed = parseSpec({ name: 'x', type: 'sql', query: 'SELECT 1', datasets: ['a@2'], storages: ['db'] })
  expect('spec' in parsed && parseSpec(specToInput(parsed.spec))).toEqual(parsed)
  expect(errorOf({ type: 'sql' })).toContain('/command: cannot be used with the type sql')
  expect(errorOf({ query: 'SELECT 1' })).toBe('/type: must be sql to use "query"')
})
