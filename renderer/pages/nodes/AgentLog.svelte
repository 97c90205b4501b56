<script lang="ts">
  import { untrack } from 'svelte'
  import { type AgentLogLine, type LogLevel, logLevels } from '../../../contract/cluster/agent-log.ts'
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { getConsole } from '../../app/context.ts'
  import { levels, t } from '../../messages/nodes.ts'
  import Choice from '../../ui/Choice.svelte'
  import LogView from '../../ui/LogView.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { LogModel } from '../../ui/log.svelte.ts'
  import { Reading } from '../../ui/read.svelte.ts'
  import { agentLogText } from './nodes.ts'

  const { node }: { node: Node } = $props()
  const { api } = getConsole()
  const model = new LogModel()
  const known = Object.keys(levels) as (keyof typeof levels)[]
  let level = $state<keyof typeof levels>('trace')
  let after: string | undefined
  let offset = 0

  const id = $derived(node.id)
  const read = (query: { after?: string; level: LogLevel }) =>
    api.call('nodes.log', { params: { node: node.id }, query })
  const reading = new Reading(async () => {
    const asked = level
    const from = after
    const { lines, next } = await read({ level, ...(after ? { after } : {}) })
    // Ignore a stale response: another one arrived first, or the level has changed.
    if (asked !== level || from !== after) return
    after = next
    lines.forEach(show)
    model.opened()
  })

  function show(line: AgentLogLine) {
    const isBad = logLevels.indexOf(line.level) >= logLevels.indexOf('warn')
    const stream = isBad ? ('stderr' as const) : ('stdout' as const)
    model.push({ task: '', attempt: 1, offset: offset++, time: line.time, stream, text: agentLogText(line) })
  }

  async function whole() {
    const { lines } = await read({ level: 'trace' })
    return new Blob(lines.map((line) => `${line.time} ${agentLogText(line)}\n`))
  }

  $effect(() => {
    void [id, level]
    after = undefined
    model.clear()
    untrack(() => void reading.refresh())
    const timer = setInterval(() => void reading.refresh(), 3000)
    return () => clearInterval(timer)
  })
</script>

<section aria-labelledby="agent-log">
  <header>
    <h2 id="agent-log">{t.agentLog}</h2>
    <Choice
      label={t.logLevel}
      options={known.map((key) => ({ key, title: levels[key] }))}
      current={level}
      select={(key) => (level = key)}
    />
  </header>
  {#if reading.problem}<ProblemView problem={reading.problem} />{/if}
  <div class="log">
    <LogView
      {model}
      name={`${node.name}-agent`}
      waiting={model.read ? t.noLogLines : t.readingAgentLog}
      showTask={false}
      withTimes
      {whole}
    />
  </div>
</section>

<style>
  section {
    display: grid;
    gap: 0.5rem;
    min-width: 0;
  }
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    gap: 0.5rem;
  }
  .log {
    height: 24rem;
  }
</style>
