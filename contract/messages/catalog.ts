export type Language = 'en' | 'zh'

/** An argument of a message. A nested message is rendered in the same language. */
export type MessageArg = string | number | boolean | null | Message | readonly MessageArg[]

/**
 * A sentence that has not been put into words yet. Only messages are stored and replicated, so rewording a sentence
 * changes no state digest, and every reader gets it in their own language.
 */
export interface Message {
  readonly key: string
  readonly args?: Readonly<Record<string, MessageArg | undefined>>
}

type Template = string | ((args: never) => string)
/** The Chinese template takes the same arguments as the English one. */
type Translation<T> = T extends string ? string : NoInfer<T>

/** Where a template takes a string, the caller may pass a message. */
type Given<T> = T extends readonly (infer Item)[]
  ? readonly Given<Item>[]
  : string extends T
    ? T | Message
    : T
type Args<T> = T extends (args: infer A) => string ? [args: { readonly [K in keyof A]: Given<A[K]> }] : []

/** Declares templates by key, as `[English, Chinese]`. Each is a string, or a function of named arguments. */
export function templates<T extends Record<string, Template>>(pairs: {
  readonly [K in keyof T]: readonly [en: T[K], zh: Translation<T[K]>]
}): Templates<T> {
  return pairs
}
export type Templates<T> = { readonly [K in keyof T]: readonly [en: T[K], zh: unknown] }

/** Returns the functions that create and render the messages of some templates. */
export function catalog<T extends Record<string, Template>>(pairs: Templates<T>) {
  const resolve = (arg: MessageArg | undefined, language: Language): unknown => {
    if (Array.isArray(arg)) return arg.map((item: MessageArg) => resolve(item, language))
    return typeof arg === 'object' && arg !== null ? render(arg as Message, language) : arg
  }

  /** Puts a message into words. An unknown key, such as one from a newer agent, is returned as it is. */
  function render({ key, args = {} }: Message, language: Language = 'en'): string {
    const template = Object.hasOwn(pairs, key) ? pairs[key]?.[language === 'en' ? 0 : 1] : key
    if (typeof template === 'string') return template
    try {
      const resolved = Object.entries(args).map(([name, arg]) => [name, resolve(arg, language)])
      return (template as (args: unknown) => string)(Object.fromEntries(resolved))
    } catch {
      // Another version may have stored other arguments. One such message must not break a whole list.
      return key
    }
  }

  function message<K extends keyof T & string>(key: K, ...rest: Args<T[K]>): Message {
    // Destructuring in the signature would give an invalid declaration file.
    const [args] = rest
    return args === undefined ? { key } : { key, args }
  }

  return { message, render }
}

/** Returns whether two messages have the same key and arguments. */
export function sameMessage(a: Message | null | undefined, b: Message | null | undefined): boolean {
  return same(a, b)
}

/** An argument that is undefined equals one that is missing, because only the latter survives storage. */
function same(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || !a || !b) return false
  const x = a as Record<string, unknown>
  const y = b as Record<string, unknown>
  for (const name in x) if (!same(x[name], y[name])) return false
  for (const name in y) if (x[name] === undefined && y[name] !== undefined) return false
  return true
}
