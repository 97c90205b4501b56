export function buildConsole(): void
export function stampOf(paths: readonly string[]): string
