import type { Api } from '../../api/client.ts'

/** Returns all teams and users, as `team:NAME` and `user:NAME`. */
export async function readSubjects(api: Api): Promise<string[]> {
  const query = { page_size: 1000 }
  const [teams, users] = await Promise.all([
    api.call('teams.list', { query }),
    api.call('users.list', { query }),
  ])
  return [...teams.items.map(({ name }) => `team:${name}`), ...users.items.map(({ name }) => `user:${name}`)]
}
