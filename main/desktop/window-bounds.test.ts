import { expect, it } from 'vitest'
import { fit } from './window-bounds.ts'

const laptop = { x: 0, y: 25, width: 1440, height: 875 }
const monitor = { x: -2560, y: -300, width: 2560, height: 1440 }
const onMonitor = { x: -2400, y: -200, width: 2000, height: 1200 }

it('leaves a window on the monitor where it was', () => {
  expect(fit(onMonitor, [laptop, monitor])).toEqual(onMonitor)
})

it('moves and shrinks a window whose monitor was unplugged', () => {
  expect(fit(onMonitor, [laptop])).toEqual(laptop)
  const small = { width: 800, height: 600 }
  expect(fit({ x: 5000, y: 4000, ...small }, [laptop])).toEqual({ x: 640, y: 300, ...small })
})
