import { writeFile } from 'node:fs/promises'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { allOf, needs } from '../../setup/needs.ts'
import { needsYarn, type Site, startSite } from './site.ts'

const stops: (() => unknown)[] = []

describe('Hadoop in secure mode', { ...allOf(needsYarn, needs.kerberos), timeout: 300_000 }, () => {
  let site: Site
  const check = (name: string) => site.cli('cluster', 'compute', 'check', name)

  beforeAll(async () => {
    site = await startSite(stops, { kerberos: true })
    const { hadoop, lab } = site
    const realm = site.realm!
    await site.cli('admin', 'kerberos', 'set', realm.realm, '--kdc', realm.kdc)
    realm.admin('addprinc -randkey +requires_preauth ml')
    // The second keytab invalidates the first.
    for (const name of ['outdated', 'big']) {
      await writeFile(`${lab.folder}/keytab`, await realm.keytab('ml'))
      await site.register(
        name,
        ...['--principal', `ml@${realm.realm}`, '--keytab', `${lab.folder}/keytab`],
        ...['--set', `service_principal=ml/${new URL(hadoop.url).hostname}@${realm.realm}`],
        ...['--set', `service_keytab=file://${hadoop.directory}/ml.keytab`],
        ...['--set', 'allow_no_isolation=true'],
      )
    }
  }, 900_000)
  afterAll(async () => {
    for (const stop of stops) await stop()
  })

  it.concurrent('the YARN connection check passes only with a valid Kerberos keytab', async () => {
    await site.register('anonymous', '--user', 'ml')
    await expect(check('anonymous')).rejects.toThrow(/ResourceManager.*HTTP 401.*HDFS.*HTTP 401/s)
    await expect(check('outdated')).rejects.toThrow('Export a new keytab')
    expect(await check('big')).toContain('A container started and reached an agent')
  })

  it.concurrent(
    'runs a YARN job as the configured Kerberos user, and marks it as not isolated from other users',
    async () => {
      expect(await site.run('big', 'job', 'echo in $CONTAINER_ID', '--image', 'no/such-image:1')).toContain(
        'in container_',
      )
      expect(await site.lab.get('job')).toMatchObject({ state: 'Succeeded', tasks: [{ isolation: 'none' }] })
      expect(await site.hadoop.yarn('apps?')).toContain('"user":"ml"')
      const files = () => site.hadoop.hdfs('user/ml?op=GETCONTENTSUMMARY')
      await vi.waitFor(async () => expect(await files()).toContain('"fileCount":1,'), {
        timeout: 200_000,
        interval: 1000,
      })
    },
  )
})
