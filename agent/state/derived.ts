/** A cache of a value that is computed from an immutable table. It lives as long as the table. */
export interface Derived<K extends object, V> {
  get(table: K): V | undefined
  set(table: K, value: V): void
}

/** Whatever extends this adds its fields to the object that it is given. */
class Given {
  constructor(object: object) {
    return object
  }
}

/**
 * Like a WeakMap, but the value is a private field of its key. For tables that every command replaces: V8's collector of young
 * objects keeps each value of a WeakMap, whether its key lives or not, so that all of them would be copied and grow old.
 */
export function derived<K extends object, V>(): Derived<K, V> {
  return class Field extends Given {
    #value: V | undefined

    static get(table: K): V | undefined {
      return #value in table ? table.#value : undefined
    }

    static set(table: K, value: V): void {
      const field = #value in table ? table : new Field(table)
      field.#value = value
    }
  }
}
