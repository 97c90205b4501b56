// Loaded into a test's agent. A task is safe from preemption for its first ten minutes, so SIGUSR2 moves the agent's
// clock past them, and back again.
let offsetMs = 0
process.on('SIGUSR2', () => (offsetMs = offsetMs ? 0 : 11 * 60_000))

const realNow = Date.now
Date.now = () => realNow() + offsetMs
globalThis.Date = new Proxy(Date, {
  construct: (target, args, newTarget) =>
    Reflect.construct(target, args.length ? args : [Date.now()], newTarget) as Date,
})
