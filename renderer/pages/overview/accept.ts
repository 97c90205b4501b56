import type { Console } from '../../app/context.ts'
import { t } from '../../messages/overview.ts'

/** Adds a name to the setting accepted-warnings. */
export async function accept({ api, cluster, notices }: Console, name: string): Promise<void> {
  const change = async (edit: (names: string[]) => string[]) => {
    const value = edit(await acceptedWarnings(api)).join() || null
    await api.call('config.set', { params: { setting: 'accepted-warnings' }, body: { value } })
    cluster.refreshInfo()
  }
  const failed = (error: unknown) => notices.bad(t.notAccepted, error)
  const undo = () => change((names) => names.filter((one) => one !== name)).catch(failed)
  await change((names) => [...names, name]).then(() => notices.good(t.accepted, undo), failed)
}

export async function acceptedWarnings(api: Console['api']): Promise<string[]> {
  const { value = 'none' } =
    (await api.call('config.get', {})).items.find(({ name }) => name === 'accepted-warnings') ?? {}
  return value === 'none' ? [] : value.split(',')
}
