/** Maximum number of experiments to compare. Each needs its own requests. */
export const maxCompared = 10
/** Maximum number of runs to compare: as many as one request for a chart can name. */
export const maxComparedRuns = 100

/** Parses a comma-separated query parameter into unique values. */
export const listed = (text: string): string[] => [...new Set(text.split(',').filter(Boolean))]
