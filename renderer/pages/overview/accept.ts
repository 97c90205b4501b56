import type { Console } from '../../app/context.ts'
import { t } from '../../messages/overview.ts'

/** Adds a name to the setting accepted-warnings. Resolves to whether that worked. */
export function accept({ api, notices }: Console, name: string): Promise<boolean> {
  const add = async () => {
    const value = [...(await acceptedWarnings(api)), name].join()
    await api.call('config.set', { params: { setting: 'accepted-warnings' }, body: { value } })
  }
  return notices.outcome(add, t.accepted, t.notAccepted)
}

export async function acceptedWarnings(api: Console['api']): Promise<string[]> {
  const { value = 'none' } =
    (await api.call('config.get', {})).items.find(({ name }) => name === 'accepted-warnings') ?? {}
  return value === 'none' ? [] : value.split(',')
}
