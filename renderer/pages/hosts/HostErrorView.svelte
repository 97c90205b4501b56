<script lang="ts">
  import { render } from '../../../contract/messages/hosts.ts'
  import type { HostTrouble } from '../../../main/bridge/hosts.ts'
  import { language } from '../../messages/language.ts'
  import { t } from '../../messages/hosts.ts'
  import ProblemView from '../../ui/ProblemView.svelte'
  import Command from './Command.svelte'

  const { trouble }: { trouble: HostTrouble } = $props()
  const problem = $derived({
    ...trouble,
    message: render(trouble.message, language),
    hint: render(trouble.hint, language),
  })
</script>

<ProblemView {problem}>
  {#snippet more()}
    {#if trouble.command}
      <p>{t.runThere}</p>
      <Command text={trouble.command} />
    {/if}
  {/snippet}
</ProblemView>

<style>
  p {
    margin-top: 0.4rem;
    color: var(--text-2);
  }
</style>
