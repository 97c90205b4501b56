/** Returns the advice for a job that can be continued with this command. The CLI prints it without loading the catalog. */
export const retryAdvice = (command: string): string =>
  `To continue, run \`${command}\`. Your script must load its checkpoint, or it starts over and can overwrite it.`
