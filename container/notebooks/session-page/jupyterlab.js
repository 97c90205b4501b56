// A prebuilt JupyterLab extension. It needs no bundler, because it is a container of webpack's module federation by itself.
// It shows the session's notices, reloads restored notebooks, fills in missed output, and reports the user's extensions that fail.
{
  const config = JSON.parse(document.getElementById('jupyter-config-data').textContent)
  const name = 'submarine-session'
  const patienceMs = 20_000
  for (const script of ['notices.js', 'ports.js'])
    document.head.appendChild(document.createElement('script')).src = new URL(
      script,
      document.currentScript.src,
    )

  let app
  let onStarted
  const started = new Promise((resolve) => (onStarted = resolve))
  const errors = []
  addEventListener('unhandledrejection', ({ reason }) => app ?? errors.push(String(reason)))

  /** Shows a notebook that was restored or edited in the cluster. A document with unsaved changes gets a notice instead. */
  const reloadReplaced = () => {
    let known
    const outdated = new WeakMap()
    addEventListener('submarine-status', ({ detail: { replaced, notices } }) => {
      for (const { context } of known ? app.shell.widgets('main') : []) {
        if (!context || context.model.collaborative) continue
        const { path, model, contentsModel } = context
        if (replaced[path] !== known[path]) {
          if (model.dirty) outdated.set(context, contentsModel)
          else void context.revert()
        }
        if (contentsModel && outdated.get(context) === contentsModel)
          notices[`replaced ${path}`] =
            `${path} was changed in the cluster, but this tab has unsaved changes. To discard them, use File > Reload Notebook from Disk.`
      }
      known = replaced
    })
  }

  /** Shows the output of cells that another page started, or that arrived while this one was offline (missed_output.py). */
  const showMissedOutput = () => {
    const revisions = new WeakMap()
    const fill = async (context) => {
      const { path, model } = context
      const all = () => Array.from(model.cells)
      const cells = all().map(({ id, type, sharedModel }) => ({
        id,
        cell_type: type,
        source: sharedModel.source,
      }))
      const body = JSON.stringify({ path, cells, since: revisions.get(context) ?? 0 })
      const response = await fetch(`${config.baseUrl}submarine/missed-output`, { method: 'POST', body })
      const { items, revision } = await response.json()
      const wasDirty = model.dirty
      for (const { index, cell, is_done } of items) {
        if (!all().some(({ id }) => id === cell.id))
          model.sharedModel.insertCell(index, { ...cell, outputs: [] })
        const shown = all().find(({ id }) => id === cell.id)
        shown.trusted = true
        shown.setMetadata('submarine_revision', revision)
        shown.outputs.fromJSON(cell.outputs)
        shown.executionCount = cell.execution_count
        if (is_done) shown.executionState = 'idle'
      }
      // The server saves this output itself.
      model.dirty = wasDirty
      revisions.set(context, revision)
    }
    addEventListener('submarine-status', ({ detail: { missed } }) => {
      for (const context of new Set(Array.from(app.shell.widgets('main'), (widget) => widget.context)))
        if (context?.isReady && context.model.cells && missed[context.path] > (revisions.get(context) ?? 0))
          void fill(context)
    })
  }

  /** In a shared session, a cell would show as running forever if the page that started it has closed. */
  const clearAbandonedCells = () => {
    let suspects = []
    addEventListener('submarine-status', () => {
      const running = Array.from(app.shell.widgets('main'))
        .filter(({ context }) => context?.model.collaborative && context.model.cells)
        .filter(({ context }) => context.sessionContext.session?.kernel?.status === 'idle')
        .flatMap(({ context }) => Array.from(context.model.cells))
        .filter((cell) => cell.executionState === 'running')
      // A kernel is also idle for a moment between two cells.
      for (const cell of running) if (suspects.includes(cell)) cell.executionState = 'idle'
      suspects = running
    })
  }

  /** JupyterLab gives up on a kernel's connection after a few attempts. */
  const reconnectAfterSuspension = () => {
    let wasSuspended
    addEventListener('submarine-status', ({ detail: { notices } }) => {
      if (wasSuspended && !notices.suspended)
        for (const { context } of app.shell.widgets('main'))
          void context?.sessionContext.session?.kernel?.reconnect()
      wasSuspended = notices.suspended
    })
  }

  const pluginsOf = async ({ name: scope, extension, mimeExtension }) => {
    const container = window._JUPYTERLAB[scope]
    if (!container) throw new Error('its script has an error')
    const load = async (path) => (await container.get(path))()
    const modules = await Promise.all([extension, mimeExtension].filter(Boolean).map(load))
    const plugins = modules.flatMap((module) =>
      Object.hasOwn(module, '__esModule') ? module.default : module,
    )
    if (!plugins.every((plugin) => plugin?.id)) throw new Error('it has an invalid plugin')
    return plugins
  }

  /** Returns why an extension with these plugins is broken, or undefined. */
  const faultOf = (plugins, hasStarted) => {
    if (!app)
      return plugins.some(({ id }) => errors.join().includes(id)) ? `of an error (${errors[0]})` : undefined
    const automatic = plugins.filter(({ id, autoStart }) => autoStart === true && app.hasPlugin(id))
    const inactive = automatic.filter(({ id }) => !app.isPluginActivated(id))
    // Many extensions also have plugins for other applications, such as Jupyter Notebook.
    if (hasStarted)
      return inactive.length && !plugins.some(({ id }) => app.isPluginActivated(id))
        ? 'it failed to start, and may be for another version of JupyterLab'
        : undefined
    const isReady = (token) =>
      app.info.availablePlugins.some(({ id, provides }) => provides === token && app.isPluginActivated(id))
    return inactive.some(({ requires = [] }) => requires.every(isReady))
      ? 'its start did not finish'
      : undefined
  }

  const checkExtensions = async () => {
    const all = config.federated_extensions.filter((one) => one.name !== name)
    // The time limit starts after the downloads, so that a slow network turns nothing off.
    const loaded = await Promise.allSettled(all.map(pluginsOf))
    const timeout = new Promise((resolve) => setTimeout(resolve, patienceMs, false))
    const hasStarted = await Promise.race([started, timeout])
    const results = config.userExtensions.map((one) => [one, loaded[all.findIndex((it) => it.name === one)]])
    let faults = results
      .map(([one, { value, reason }]) => [
        one,
        value ? faultOf(value, hasStarted) : `it failed to load (${reason?.message ?? reason})`,
      ])
      .filter(([, fault]) => fault)
    if (!app && !faults.length)
      faults = results.map(([one]) => [one, `JupyterLab did not start with your extensions (${errors[0]})`])
    if (!faults.length) return
    const body = JSON.stringify(Object.fromEntries(faults))
    const { ok } = await fetch(`${config.baseUrl}submarine/broken-extensions`, { method: 'POST', body })
    if (ok && !hasStarted) location.reload()
  }

  const activate = (given) => {
    app = given
    void app.started.then(() => onStarted(true))
    reloadReplaced()
    showMissedOutput()
    clearAbandonedCells()
    reconnectAfterSuspension()
  }
  window._JUPYTERLAB ??= {}
  window._JUPYTERLAB[name] = {
    init() {},
    get() {
      void checkExtensions()
      return Promise.resolve(() => ({ id: `${name}:plugin`, autoStart: true, activate }))
    },
  }
}
