/**
 * Resolves when the page's own letters are there, or cannot be had. Text laid out before that is laid out twice, and the
 * first time costs more: the browser asks the system for another font at each weight and waits for every answer.
 * Not asked for while the script itself is first run: to note where a request came from, the browser reads it all again.
 */
export const loadFonts = (): Promise<unknown> =>
  document.fonts.load('1em "InterLatin"').catch(() => undefined)
