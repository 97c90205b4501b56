<script lang="ts">
  import type { ProblemError } from '../../contract/api/problem.ts'
  import { t } from '../messages/app.ts'
  import ProblemView from '../ui/ProblemView.svelte'
  import Logo from './Logo.svelte'

  const { problem }: { problem: ProblemError | undefined } = $props()
</script>

<main class="opening">
  <Logo size={40} />
  {#if problem}
    <div class="problem"><ProblemView {problem} /></div>
    <p>{t.retrying}</p>
  {/if}
</main>

<style>
  .opening {
    display: grid;
    place-content: center;
    justify-items: center;
    gap: 1.25rem;
    min-height: 100vh;
    padding: 1.5rem;
    color: var(--text-3);
  }
  .problem {
    max-width: 30rem;
  }
</style>
