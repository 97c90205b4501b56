import { afterEach, beforeEach } from 'vitest'
import { type Served, serve } from '../../../agent/http/testing/served.ts'
import { type Client, createClient } from '../../../contract/index.ts'

export interface Member extends Client {
  readonly token: string
}

/** Gives each test an agent's API with an admin and two members: mallory attacks, and ana is the bystander. */
export function withMembers() {
  const all = {} as { served: Served; admin: Member; ana: Member; mallory: Member }
  beforeEach(async () => {
    all.served = await serve()
    for (const name of ['admin', 'ana', 'mallory'] as const) all[name] = memberOf(all.served, name)
  })
  afterEach(() => all.served.close())
  return all
}

/** Creates the user if there is none, and logs in. */
export function memberOf(served: Served, name: string): Member {
  if (!served.world.log.state.users.has(name)) served.world.addUser(name)
  const token = served.world.logIn(name)
  const client = createClient((path, init) =>
    served.fetch(path, {
      ...init,
      headers: { ...(init.headers as object), authorization: `Bearer ${token}` },
    }),
  )
  return { ...client, token }
}
