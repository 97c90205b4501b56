export function readSuites(): { name: string; covers?: string[] }[]
