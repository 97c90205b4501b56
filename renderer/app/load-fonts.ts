/**
 * Resolves when the console font has loaded or failed to load. Rendering earlier lays the text out twice, and
 * the first layout is slow because the browser looks up a fallback font for each weight. Do not call this
 * during module evaluation: the browser would parse the script again to record the request's origin.
 */
export const loadFonts = (): Promise<unknown> =>
  document.fonts.load('1em "InterLatin"').catch(() => undefined)
