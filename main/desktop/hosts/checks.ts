import type * as onboarding from '../../../onboarding/index.ts'
import type { Check, Host, Wanted } from '../../../onboarding/index.ts'
import type { Board } from './board.ts'
import { isCheck, showCheck } from './show.ts'
import type { HostSignIns } from './sign-ins.ts'
import { troubleOf } from './trouble.ts'

export interface HostChecksParts {
  readonly engine: Pick<typeof onboarding, 'check' | 'repair'>
  readonly board: Board
  readonly signIns: HostSignIns
  readonly wanted: (target: string) => Promise<Wanted>
}

/** The user's actions on single checks: repeat, fix and ignore. Several can run at once. */
export class HostChecks {
  readonly #parts: HostChecksParts

  constructor(parts: HostChecksParts) {
    this.#parts = parts
  }

  check = (target: string, id: string): Promise<void> =>
    this.#at(target, id, (host, check, wanted) => this.#parts.engine.check(host, check, wanted))

  repair = (target: string, id: string): Promise<void> =>
    this.#at(target, id, (host, check, wanted) =>
      this.#parts.engine.repair(host, check, wanted, (line) => this.#parts.board.say(target, line)),
    )

  ignore(target: string, id: string, isIgnored: boolean): void {
    this.#parts.board.change(target, ({ ignored }) => ({
      ignored: [...ignored.filter((one) => one !== id), ...(isIgnored ? [id] : [])],
    }))
  }

  async #at(
    target: string,
    id: string,
    work: (host: Host, id: Check['id'], wanted: Wanted) => Promise<Check>,
  ): Promise<void> {
    const { board, signIns, wanted } = this.#parts
    const host = signIns.host(target)
    if (!host || !isCheck(id)) return
    board.change(target, ({ busy }) => ({ busy: [...busy, id], trouble: null }))
    try {
      showCheck(board, target)(await work(host, id, await wanted(target)))
    } catch (error) {
      const trouble = troubleOf(error)
      board.change(target, { trouble, ...(trouble.code === 'connection_lost' ? { phase: 'stopped' } : {}) })
    }
    board.change(target, ({ busy }) => ({ busy: busy.filter((one) => one !== id) }))
  }
}
