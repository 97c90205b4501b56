/**
 * The Content Security Policy of the console, in the browser and the desktop app. Inline styles are allowed because
 * Svelte transitions and the charts need them. Scripts load only from our own files.
 */
export const csp = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self' 'unsafe-inline'",
  "connect-src 'self'",
  "img-src 'self' data: blob:",
  "media-src 'self'",
  "font-src 'self'",
  "worker-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ')

/** The policy of a user's file. If a browser shows one as a page after all, it has no origin, scripts or network. */
export const attachmentCsp = "sandbox; default-src 'none'; frame-ancestors 'none'"

/**
 * Headers for every response. HSTS is omitted, because the host may serve other sites over plain HTTP and the cluster's
 * CA may change.
 */
export const securityHeaders: Readonly<Record<string, string>> = {
  'content-security-policy': csp,
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
}

/** The policy that logged HTML gets in its sandboxed frame. The console's own would let it send requests to the API. */
export const loggedHtmlCsp = "default-src 'none'; style-src 'unsafe-inline'; img-src data:"
