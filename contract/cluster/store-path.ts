/** Whether an installer accepts this store directory: an absolute path that needs no quotes in the agent's settings. */
export const isStorePath = (path: string): boolean => /^(\/(?!\.\.?(\/|$))[\w.+@-]+)+$/.test(path)
