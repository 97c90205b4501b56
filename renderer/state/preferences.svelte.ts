import { type Language, language, languageKey, locale } from '../messages/language.ts'
import { choices, type Choices } from './choices.ts'

/** The user's appearance and language settings, saved in this browser. */
export class Preferences {
  #chosen = $state.raw<Choices>({ theme: read('theme'), density: read('density'), motion: read('motion') })

  get chosen(): Choices {
    return this.#chosen
  }

  choose<K extends keyof Choices>(what: K, value: Choices[K]): void {
    this.#chosen = { ...this.#chosen, [what]: value }
    try {
      localStorage.setItem(`submarine.${what}`, value)
    } catch {
      // Storage may be forbidden; the choice then lasts as long as the page.
    }
    this.apply()
  }

  get language(): Language {
    return language
  }
  /** Reloads the page, so that all text switches to the new language. */
  set language(next: Language) {
    localStorage.setItem(languageKey, next)
    location.reload()
  }

  apply(): void {
    const { dataset } = document.documentElement
    document.documentElement.lang = locale
    for (const [what, value] of Object.entries(this.#chosen)) dataset[what] = value
    // Follow the system's high-contrast setting.
    if (this.#chosen.theme === 'system' && matchMedia('(prefers-contrast: more)').matches)
      dataset['theme'] = 'contrast'
  }
}

function read<K extends keyof Choices>(what: K): Choices[K] {
  const known = choices[what] as readonly string[] as readonly Choices[K][]
  try {
    const saved = localStorage.getItem(`submarine.${what}`)
    return known.find((value) => value === saved) ?? known[0]!
  } catch {
    return known[0]!
  }
}
