<script lang="ts">
  import { render } from '../../../contract/messages/hosts.ts'
  import type { HostFailure } from '../../../main/bridge/hosts.ts'
  import { language } from '../../messages/language.ts'
  import { t } from '../../messages/hosts.ts'
  import ProblemView from '../../ui/ProblemView.svelte'
  import CodeBlock from '../../ui/CodeBlock.svelte'

  const { failure }: { failure: HostFailure } = $props()
  const problem = $derived({
    ...failure,
    message: render(failure.message, language),
    hint: render(failure.hint, language),
  })
</script>

<ProblemView {problem}>
  {#snippet more()}
    {#if failure.command}
      <p>{t.runThere}</p>
      <CodeBlock code={failure.command} />
    {/if}
  {/snippet}
</ProblemView>

<style>
  p {
    margin-top: 0.4rem;
    color: var(--text-2);
  }
</style>
