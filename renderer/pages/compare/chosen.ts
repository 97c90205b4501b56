/** More cannot be told apart in a chart. */
export const maxCompared = 10

/** `a,b,c` of an address. */
export const listed = (text: string): string[] => [...new Set(text.split(',').filter(Boolean))]
