/** The console's languages, by their own names. */
export const languages = { en: 'English', zh: '简体中文' } as const
export type Language = keyof typeof languages
const names = Object.keys(languages) as Language[]

/** The localStorage key of the selected language. */
export const languageKey = 'submarine.language'

const inPage = 'document' in globalThis
const wanted = inPage ? [chosen(), ...navigator.languages] : []

/** The language of this page load: the selected one, or else the browser's first supported language. */
export const language: Language =
  wanted.map((one) => names.find((name) => one.startsWith(name))).find((name) => name) ?? 'en'

/**
 * The locale for Intl and `<html lang>`. The browser's regional variant is preferred, for its date and time
 * formats.
 */
export const locale: string =
  wanted.find((one) => one.startsWith(`${language}-`)) ?? { en: 'en', zh: 'zh-CN' }[language]

type Text = string | ((...values: never[]) => string)
/** The Chinese text has the same parameters as the English text. */
type Likewise<T> = T extends string ? string : NoInfer<T>

/** Selects the current language from `name: [English, Chinese]` pairs. Texts with parameters are functions. */
export function texts<T extends Record<string, Text>>(pairs: {
  readonly [K in keyof T]: readonly [en: T[K], zh: Likewise<T[K]>]
}): { readonly [K in keyof T]: T[K] extends string ? string : T[K] } {
  const at = language === 'en' ? 0 : 1
  const spoken = Object.entries<readonly [Text, Text]>(pairs).map(([name, both]) => [name, both[at]])
  return Object.fromEntries(spoken) as ReturnType<typeof texts<T>>
}

function chosen(): string {
  try {
    return localStorage.getItem(languageKey) ?? ''
  } catch {
    // Storage may be forbidden.
    return ''
  }
}
