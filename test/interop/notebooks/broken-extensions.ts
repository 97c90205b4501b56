// Prebuilt JupyterLab extensions with one fault each, and the words that the session's notice must have.
const container = (name: string, plugin: string) =>
  `(window._JUPYTERLAB ??= {})['${name}'] = { init() {}, get: async () => () => (${plugin}) }`

function extension(name: string, script: string, more: Record<string, string> = {}): Record<string, string> {
  const jupyterlab = { _build: { load: 'entry.js', extension: './extension' } }
  const files = {
    'package.json': JSON.stringify({ name, version: '1.0.0', jupyterlab }),
    'entry.js': script,
    ...more,
  }
  return Object.fromEntries(Object.entries(files).map(([file, text]) => [`${name}/${file}`, text]))
}

const withPlugin = (name: string, activate: string, id = `${name}:plugin`) =>
  extension(name, container(name, `{ id: '${id}', autoStart: true, activate: ${activate} }`))

/** The files below share/jupyter/labextensions. Only `healthy` works: it sets an attribute of the page. */
export const extensionFiles = {
  ...withPlugin('healthy', '() => void (document.body.dataset.healthy = "yes")'),
  ...extension('bad-json', '', { 'package.json': '{' }),
  ...extension('bad-schema', '', { 'schemas/bad-schema/plugin.json': '{"type": 7}' }),
  ...extension('with-bom', '', { 'schemas/with-bom/plugin.json': '\ufeff{}' }),
  ...extension('bad-script', 'this is not JavaScript'),
  ...withPlugin('throws', '() => { throw new Error("no") }'),
  ...withPlugin('hangs', '() => new Promise(() => {})'),
  ...withPlugin('duplicate', '() => {}', '@jupyterlab/launcher-extension:plugin'),
}

export const brokenExtensions = [
  'bad-json',
  'with-bom',
  'bad-schema',
  'bad-script',
  'throws',
  'hangs',
  'duplicate',
]
