const prefix = 'submarine.draft.'

/** Stores a user's unsubmitted experiment spec, or their last doctor results, in this tab's sessionStorage. */
export class Drafts {
  readonly #key: string

  /** `of` identifies the source of the draft, such as a template. It is empty for a blank form. */
  constructor(user: string, of: string) {
    this.#key = `${prefix}${user} ${of}`
  }

  read(): string | undefined {
    return attempt(() => sessionStorage.getItem(this.#key)) ?? undefined
  }

  keep(text: string): void {
    attempt(() => sessionStorage.setItem(this.#key, text))
  }

  forget(): void {
    attempt(() => sessionStorage.removeItem(this.#key))
  }
}

/** Deletes all drafts, so that the next user cannot see them. */
export function forgetDrafts(): void {
  attempt(() => {
    for (const key of Object.keys(sessionStorage)) if (key.startsWith(prefix)) sessionStorage.removeItem(key)
  })
}

/** Storage may be forbidden, or full: then nothing is kept. */
export function attempt<T>(use: () => T): T | undefined {
  try {
    return use()
  } catch {
    return undefined
  }
}
