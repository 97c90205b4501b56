import { panned, spanOf, type View, zoomed } from './view.ts'

interface Target {
  readonly view: () => View
  readonly show: (view: View) => void
  /** The place of the time axis on the screen. */
  readonly axis: () => DOMRect
}

/** A shorter movement is a click. */
const minDragPx = 4

/** Pans on a drag or a horizontal scroll, and zooms on a pinch or Ctrl+scroll. Returns a function that stops it. */
export function attachGestures(element: HTMLElement, { view, show, axis }: Target): () => void {
  let drag: { x: number; view: View } | undefined
  function move({ clientX, buttons, pointerId }: PointerEvent): void {
    if (buttons !== 1) drag = undefined
    if (!drag || (Math.abs(clientX - drag.x) < minDragPx && !element.hasPointerCapture(pointerId))) return
    // The capture also keeps the release from opening the bar under the pointer.
    element.setPointerCapture(pointerId)
    show(panned(drag.view, (drag.x - clientX) / axis().width))
  }
  function wheel(event: WheelEvent): void {
    const { deltaX, deltaY, clientX, ctrlKey, metaKey } = event
    const { left, width } = axis()
    const time = view().from + ((clientX - left) / width) * spanOf(view())
    if (ctrlKey || metaKey) show(zoomed(view(), 2 ** (deltaY / 200), time))
    else if (Math.abs(deltaX) > Math.abs(deltaY)) show(panned(view(), deltaX / width))
    else return
    event.preventDefault()
  }
  const stop = new AbortController()
  const options = { signal: stop.signal, passive: false }
  element.addEventListener(
    'pointerdown',
    ({ clientX: x }) => (drag = x < axis().right ? { x, view: view() } : undefined),
    options,
  )
  element.addEventListener('pointermove', move, options)
  element.addEventListener('wheel', wheel, options)
  return () => stop.abort()
}
