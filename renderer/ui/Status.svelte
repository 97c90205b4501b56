<script lang="ts">
  import type { Component } from 'svelte'
  import CircleAlert from '@lucide/svelte/icons/circle-alert'
  import CircleCheck from '@lucide/svelte/icons/circle-check'
  import CircleDashed from '@lucide/svelte/icons/circle-dashed'
  import CircleHelp from '@lucide/svelte/icons/circle-question-mark'
  import CirclePause from '@lucide/svelte/icons/circle-pause'
  import CirclePlay from '@lucide/svelte/icons/circle-play'
  import CircleStop from '@lucide/svelte/icons/circle-stop'
  import CircleX from '@lucide/svelte/icons/circle-x'
  import Clock from '@lucide/svelte/icons/clock'
  import Rocket from '@lucide/svelte/icons/loader'
  import Save from '@lucide/svelte/icons/save'
  import type { Liveness } from '../../contract/cluster/nodes.ts'
  import type { RunState } from '../../contract/workload/states.ts'
  import { states } from '../messages/ui.ts'

  interface Props {
    state: RunState | 'Saving' | 'Suspended' | Liveness | 'unhealthy'
    large?: boolean
    note?: string
    /** Shows only the icon. */
    compact?: boolean
  }
  const { state, large = false, note, compact = false }: Props = $props()

  type Look = [tone: string, icon: Component<{ size?: number }>]
  /** Each state has a colour, an icon and a word, because colour alone is not accessible. */
  const looks: Record<Props['state'], Look> = {
    Accepted: ['idle', CircleDashed],
    Queued: ['idle', Clock],
    Starting: ['busy', Rocket],
    Running: ['busy', CirclePlay],
    Saving: ['busy', Save],
    Suspended: ['idle', CirclePause],
    Succeeded: ['good', CircleCheck],
    Failed: ['bad', CircleX],
    Stopped: ['warn', CircleStop],
    ready: ['good', CircleCheck],
    suspect: ['warn', CircleAlert],
    unhealthy: ['bad', CircleAlert],
    unreachable: ['bad', CircleX],
    unknown: ['idle', CircleHelp],
  }
  const [tone, Icon] = $derived(looks[state])
</script>

<span class={['status', tone, { large }]} title={compact ? states[state] : undefined}>
  <span class={['icon', { turn: state === 'Starting', beat: state === 'Running' }]}>
    <Icon size={large ? 17 : 15} />
  </span>
  {#if compact}<span class="visually-hidden">{states[state]}</span>{:else}{states[
      state
    ]}{/if}{#if note}<small>{note}</small>{/if}
</span>

<style>
  .status {
    display: inline-flex;
    align-items: center;
    gap: 0.4rem;
    vertical-align: middle;
    font-weight: 530;
    white-space: nowrap;
  }
  .large {
    font-size: var(--size-l);
  }
  small {
    font-size: inherit;
    font-weight: 400;
    color: var(--text-3);
  }
  .idle {
    color: var(--text-2);
  }
  .busy {
    color: var(--accent);
  }
  .good {
    color: var(--good);
  }
  .warn {
    color: var(--warn);
  }
  .bad {
    color: var(--bad);
  }
  .turn {
    animation: spin 2.4s linear infinite;
  }
  .beat {
    animation: beat 2.4s ease-in-out infinite;
  }
  @keyframes beat {
    50% {
      opacity: 0.45;
    }
  }
</style>
