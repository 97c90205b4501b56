/** A cache of a value that is computed from an immutable table. It lives as long as the table. */
export interface Derived<K extends object, V> {
  get(table: K): V | undefined
  set(table: K, value: V): void
}

/** The constructor returns its argument, so a subclass adds its fields to that object. */
class Given {
  constructor(object: object) {
    return object
  }
}

/**
 * Like a WeakMap, but stores the value in a private field of its key. This suits short-lived tables: V8's minor GC retains
 * WeakMap values even if their keys are dead, and promotes them to the old generation.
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
