import { loadavg } from 'node:os'
import { Worker } from 'node:worker_threads'

/** The load average takes a minute to follow: sooner or larger steps would swing. */
const adjustMs = 30_000

/** Keeps the machine's load average near a figure, by threads that only compute: as many as all other work leaves lacking. */
export function keepLoad(load: number): Disposable {
  const busy: Worker[] = []
  const adjust = (part: number) => {
    const wanted = Math.max(0, busy.length + Math.round((load - (loadavg()[0] ?? 0)) * part))
    while (busy.length < wanted) busy.push(new Worker('for (;;);', { eval: true }))
    for (const worker of busy.splice(wanted)) void worker.terminate()
  }
  adjust(1)
  const timer = setInterval(() => adjust(0.5), adjustMs)
  return {
    [Symbol.dispose]() {
      clearInterval(timer)
      for (const worker of busy) void worker.terminate()
    },
  }
}
