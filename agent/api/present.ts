type Present<T> = { [K in keyof T]?: Exclude<T[K], undefined> }

/** Returns the object without its undefined fields. */
export const present = <T extends object>(given: T): Present<T> =>
  Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)) as Present<T>
