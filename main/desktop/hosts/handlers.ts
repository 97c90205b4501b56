import os from 'node:os'
import path from 'node:path'
import { ProblemError } from '../../../contract/api/problem.ts'
import type { HandlersOf } from '../../bridge/serve.ts'
import type { Hosts } from './hosts.ts'

/** Expands a leading `~/`, as a shell would. */
const expandHome = (file: string): string => file.replace(/^~(?=\/)/, os.homedir())

/** Returns the bridge handlers for hosts. Long operations only start here; `hosts.watch` reports their progress. */
export function hostHandlers(hosts: Hosts): HandlersOf<'hosts'> {
  const done = (work: void | Promise<void>): Record<string, never> => {
    void work
    return {}
  }
  return {
    'hosts.watch': ({ after }) => hosts.list.watch(after),
    'hosts.begin': async ({ mode }) => done(hosts.begin(mode)),
    'hosts.add': async ({ targets, identity, password, tieBreaker, storeDir }) => {
      const login = {
        ...(identity ? { identity: path.resolve(os.homedir(), expandHome(identity)) } : {}),
        ...(password ? { password } : {}),
      }
      for (const target of targets) hosts.add({ target, ...login }, { tieBreaker, storeDir })
      return {}
    },
    'hosts.answer': async (answer) => done(hosts.answer(answer)),
    'hosts.retry': async ({ target }) => done(hosts.retry(target)),
    'hosts.check': async ({ target, check }) => done(hosts.checks.check(target, check)),
    'hosts.repair': async ({ target, check }) => done(hosts.checks.repair(target, check)),
    'hosts.ignore': async ({ target, check, ignored }) => done(hosts.checks.ignore(target, check, ignored)),
    'hosts.clean': async ({ target, remove }) => done(hosts.clean(target, remove)),
    'hosts.remove': async ({ target }) => done(hosts.remove(target)),
    'hosts.install': async ({ clusterName }) => done(hosts.install(clusterName)),
    'hosts.password': async () => {
      const created = hosts.password
      if (created) return { user: created.user, password: created.password }
      throw new ProblemError('not_found', 'The password has already been shown.', {
        hint: 'Another admin can reset it: `submarine user reset-password admin`.',
      })
    },
    'hosts.passwordSaved': async () => done(hosts.confirmPasswordSaved()),
    'hosts.finish': async () => done(hosts.finish()),
  }
}
