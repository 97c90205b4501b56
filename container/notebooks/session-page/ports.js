// Programs such as Gradio put frames and links with 127.0.0.1 into a cell's output. In a browser, that is the user's own
// computer, so these addresses are replaced by those of the session's ports.
{
  const base = /^.*?\/sessions\/[^/]+\//.exec(location.pathname)[0]
  const loopback = /^http:\/\/(?:127\.0\.0\.1|localhost|0\.0\.0\.0|\[::1?\]):(\d+)\//
  const portOf = (url) => !url.startsWith(`${location.origin}/`) && Number(loopback.exec(url)?.[1])
  const inSession = (url) => url.replace(loopback, `${base}proxy/$1/`)

  const frames = document.getElementsByTagName('iframe')
  const redirectFrames = () => {
    for (const frame of frames) if (portOf(frame.src)) frame.src = inSession(frame.src)
  }
  new MutationObserver(redirectFrames).observe(document.body, { childList: true, subtree: true })
  redirectFrames()

  // A link to any other port may be meant for the user's computer.
  addEventListener('submarine-status', ({ detail: { ports } }) => {
    for (const link of document.querySelectorAll('.jp-OutputArea a[href^="http:"]'))
      if (ports.includes(portOf(String(link.href)))) link.href = inSession(link.href)
  })
}
