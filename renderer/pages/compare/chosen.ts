/** Maximum number of experiments to compare. More cannot be distinguished in a chart. */
export const maxCompared = 10

/** Parses a comma-separated query parameter into unique values. */
export const listed = (text: string): string[] => [...new Set(text.split(',').filter(Boolean))]
