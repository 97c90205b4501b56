/** The part of the agent's logger that a component needs. */
export type Log<Level extends 'info' | 'warn' | 'error' = 'warn'> = Record<
  Level,
  (fields: object, message: string) => void
>
