// Takes a task through the phases of its suspension. See docs/design/node.md#suspension.
import { setTimeout as delay } from 'node:timers/promises'
import { formatDuration } from '../../../contract/index.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message } from '../../../contract/messages/cluster.ts'
import type { SuspensionCommand } from '../../state/tasks/commands.ts'
import { isAbandoned } from '../../state/tasks/suspended.ts'
import type { Suspension } from '../../state/workloads/rows.ts'
import type { Attempt } from '../attempt/attempt.ts'
import type { RunnerContext } from '../attempt/context.ts'
import { gpusOf } from '../attempt/gpu-errors.ts'
import { appendNotes } from '../attempt/notes.ts'
import { isRefusal } from '../attempt/report-batcher.ts'
import type { Found } from '../attempt/runtime.ts'
import type { AttemptPorts } from '../attempt/task-ports.ts'
import { sinceBoot } from '../host/lease-deadlines.ts'
import { handlesSigterm, innerPids } from '../host/task-processes.ts'
import { checkAccess } from '../launch/check-access.ts'

const checkMs = 100
/** The helper that calls the driver runs within the task's memory limit. */
const helperBytes = 256 * 1024 ** 2
/** How long the driver may take to show memory as free. */
const settleMs = 5000

/** Every step is safe to repeat, so the next agent continues from the task's row and its record. */
export class SuspensionWatch {
  readonly #attempt: Attempt
  readonly #found: Found
  readonly #ports: AttemptPorts
  readonly #context: RunnerContext
  readonly #signal: AbortSignal
  readonly #named: { task: string; attempt: number }

  constructor(
    attempt: Attempt,
    found: Found,
    ports: AttemptPorts,
    context: RunnerContext,
    signal: AbortSignal,
  ) {
    this.#attempt = attempt
    this.#found = found
    this.#ports = ports
    this.#context = context
    this.#signal = signal
    this.#named = { task: found.task, attempt: found.attempt }
    if (attempt.record.suspendedAt !== undefined) ports.suspend()
  }

  /** Rejects when the signal aborts. */
  async watch(): Promise<void> {
    const { cluster, log } = this.#context
    if (this.#attempt.task.gpus.length !== 1) return
    for (; ; await delay(checkMs, undefined, { signal: this.#signal })) {
      if (!this.#due()) continue
      // After a restart of the agent, the local state can be from an earlier suspension.
      const due = await cluster.barrier().then(
        () => this.#due(),
        () => undefined,
      )
      try {
        if (due) await (due.phase === 'suspending' ? this.#suspend(due) : this.#restore(due))
      } catch (err) {
        this.#signal.throwIfAborted()
        log.warn({ err, phase: due?.phase }, 'a suspension has failed')
        const cause = (err as Error).message.replace(/\.$/, '').slice(0, 300)
        await this.#fallBack(message('suspend.failed', { cause }))
      }
    }
  }

  /** Returns the suspension, if it waits for this node. */
  #due(): Suspension | undefined {
    const row = this.#context.reports.current(this.#named.task, this.#named.attempt)
    if (!row?.suspension || isAbandoned(row) || this.#attempt.record.stopped) return undefined
    return row.suspension.phase === 'suspended' ? undefined : row.suspension
  }

  /** Reserves the memory, or saves the GPU state once the log has granted that. */
  async #suspend(suspension: Suspension): Promise<void> {
    if (!suspension.memory) return this.#reserve(suspension)
    const attempt = this.#attempt
    const { runtime } = this.#context
    const { pids, gpu_memory: bytes } = suspension
    await attempt.untilLeased(this.#signal)
    await attempt.save({ suspendedAt: attempt.record.suspendedAt ?? sinceBoot() })
    this.#ports.suspend()
    if (!attempt.record.isFrozen) {
      await runtime.limitMemory?.(this.#found, Math.max(suspension.memory, attempt.task.resources.memory))
      await runtime.moveGpuState?.(this.#found, { step: 'save', pids, bytes })
      await attempt.untilLeased(this.#signal)
      if (!this.#due()) return
      await attempt.save({ isFrozen: true })
    }
    await runtime.pause?.(this.#found)
    const hasLeft = async () => !(await this.#read()).own.length
    if (!(await this.#until(hasLeft, settleMs))) {
      // The task gets its grace period.
      await this.#thaw()
      throw new Error('the task was still using its GPU after the save')
    }
    const memory = (await this.#usedMemory()) + helperBytes
    if (await this.#propose({ type: 'task.suspended', ...this.#named, memory }))
      await this.#note('Suspended: the task has released its GPU, and retains its memory.')
  }

  async #reserve({ fallback }: Suspension): Promise<void> {
    const { runtime } = this.#context
    await this.#ports.untilIdle((this.#attempt.server?.drain_seconds ?? 0) * 1000, this.#signal)
    const { own } = await this.#read()
    const onGpu = own.map(({ pid }) => pid)
    if (fallback.cause === 'preempted') {
      const pids = onGpu.length ? onGpu : ((await runtime.footprint?.(this.#found, this.#signal))?.pids ?? [])
      // Such a job saves a checkpoint, and can continue on any GPU.
      if (await handlesSigterm(pids)) return this.#fallBack()
    }
    if (own.some(({ memory }) => memory === null))
      throw new Error("the driver does not report the task's GPU memory")
    const gpu_memory = own.reduce((sum, { memory }) => sum + (memory ?? 0), 0)
    const memory = (await this.#usedMemory()) + gpu_memory + helperBytes
    await this.#propose({
      type: 'task.reserve',
      ...this.#named,
      memory,
      gpu_memory,
      pids: await innerPids(onGpu),
    })
  }

  async #restore({ pids, gpu_memory: bytes }: Suspension): Promise<void> {
    const attempt = this.#attempt
    const { runtime, timing } = this.#context
    const { suspendedAt } = attempt.record
    if (suspendedAt !== undefined) {
      await checkAccess(attempt, this.#context)
      // With too little free GPU memory, a restore ruins the process (cuda-checkpoint#44).
      if (!(await this.#until(() => this.#hasRoom(bytes), timing.startPatience)))
        throw new Error('other processes were using its GPU')
      await attempt.untilLeased(this.#signal)
      if (!this.#due()) return
      await this.#thaw()
      await runtime.moveGpuState?.(this.#found, { step: 'restore', pids, bytes })
      const { memory } = attempt.task.resources
      // A limit below the use would kill a process.
      if (!(await this.#until(async () => (await this.#usedMemory()) <= memory, settleMs)))
        throw new Error('the task used more than its memory after the restore')
      await runtime.limitMemory?.(this.#found, memory)
      await attempt.untilLeased(this.#signal)
      const ms = sinceBoot() - suspendedAt
      await attempt.save({ suspendedAt: undefined, pausedMs: (attempt.record.pausedMs ?? 0) + ms })
      await this.#note(`Resumed after a suspension of ${formatDuration(Math.ceil(ms / 1000))}.`)
    }
    this.#ports.restore()
    await this.#propose({ type: 'task.restored', ...this.#named })
  }

  async #thaw(): Promise<void> {
    const { runtime } = this.#context
    await this.#attempt.remember({ isFrozen: undefined })
    await runtime.resume?.(this.#found)
    // The lease may have expired meanwhile.
    if (this.#attempt.record.pausedAt !== undefined) await runtime.pause?.(this.#found)
  }

  async #hasRoom(bytes: number): Promise<boolean> {
    const { task } = this.#attempt
    const { own, others, used } = await this.#read()
    const total = gpusOf(this.#context.cluster.state(), task).gpus?.[0]?.memory
    const isTaken = others.some((one) => one.blocking || (one.task && !task.gpu?.share))
    const restored = own.reduce((sum, { memory }) => sum + (memory ?? 0), 0)
    return !isTaken && !!total && used !== null && total - used + restored >= bytes
  }

  /** Takes a new reading of the task's GPU. */
  async #read() {
    const { id, gpus } = this.#attempt.task
    const { processes, memory_used: used = null } = (await this.#context.readGpu?.(gpus[0] ?? '')) ?? {}
    if (!processes) throw new Error('the driver does not list the processes on its GPU')
    const { own = [], others = [] } = Object.groupBy(processes, ({ task }) =>
      task === id ? 'own' : 'others',
    )
    return { own, others, used }
  }

  async #usedMemory(): Promise<number> {
    const counters = await this.#context.runtime.counters?.(this.#found)
    if (!counters) throw new Error('its memory use is unknown')
    return counters.memory - (counters.activeCache ?? 0)
  }

  /** Returns false if the condition does not hold within `ms`, or the suspension is given up. */
  async #until(holds: () => Promise<boolean>, ms: number): Promise<boolean> {
    for (
      const end = performance.now() + ms;
      !(await holds());
      await delay(500, undefined, { signal: this.#signal })
    )
      if (performance.now() > end || !this.#due()) return false
    return true
  }

  async #fallBack(cause?: Message): Promise<void> {
    await this.#propose({ type: 'task.fall_back', ...this.#named, cause })
  }

  /** Repeats a command until it is applied, or returns false if it is refused. */
  async #propose(command: SuspensionCommand): Promise<boolean> {
    const { cluster, node, timing } = this.#context
    for (; ; await delay(timing.retry, undefined, { signal: this.#signal }))
      try {
        await cluster.propose(command, { kind: 'node', node })
        return true
      } catch (error) {
        if (isRefusal(error)) return false
      }
  }

  #note(text: string): Promise<void> {
    return appendNotes(this.#context, this.#named.task, this.#named.attempt, [text])
  }
}
