export declare function findElectron(
  env: Record<string, string | undefined>,
  modules: string,
  platform?: string,
): string | undefined
export declare const howToGetElectron: string
export function whyNotRunnable(
  env: NodeJS.ProcessEnv,
  platform: NodeJS.Platform,
  uid?: number,
): string | undefined
export function crashAdvice(electron: string, code: number | null, signal: string | null): string
