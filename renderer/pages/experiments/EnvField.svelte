<script lang="ts">
  import CircleAlert from '@lucide/svelte/icons/circle-alert'
  import Plus from '@lucide/svelte/icons/plus'
  import X from '@lucide/svelte/icons/x'
  import { t } from '../../messages/new-experiment.ts'
  import Button from '../../ui/Button.svelte'
  import Foldable from '../../ui/Foldable.svelte'

  interface Props {
    env: { name: string; value: string }[]
    error: string | undefined
    changed: () => void
  }
  let { env = $bindable(), error, changed }: Props = $props()

  function add() {
    env.push({ name: '', value: '' })
  }

  function remove(at: number) {
    env.splice(at, 1)
    changed()
  }
</script>

<Foldable wide isSet={env.length > 0 || !!error}>
  <fieldset>
    <legend>{t.env}</legend>
    {#each env as pair, at (at)}
      <div class="row">
        <input
          class="mono"
          aria-label={t.variable(at + 1)}
          placeholder="NAME"
          bind:value={pair.name}
          autocomplete="off"
          spellcheck="false"
        />
        <input
          class="mono"
          aria-label={t.valueOf(at + 1)}
          placeholder={t.value}
          bind:value={pair.value}
          autocomplete="off"
          spellcheck="false"
        />
        <Button kind="quiet" icon={X} label={t.removeVariable(at + 1)} onclick={() => remove(at)} />
      </div>
    {/each}
    <Button small icon={Plus} onclick={add}>{t.addVariable}</Button>
    {#if error}<p role="alert"><CircleAlert size={13} />{error}</p>{/if}
  </fieldset>
</Foldable>

<style>
  legend {
    margin-bottom: 0.3rem;
    padding: 0;
    font-weight: 550;
  }
  .row {
    display: grid;
    grid-template-columns: minmax(0, 2fr) minmax(0, 3fr) auto;
    gap: 0.5rem;
    margin-bottom: 0.5rem;
  }
  p {
    display: flex;
    align-items: center;
    gap: 0.3rem;
    margin-top: 0.4rem;
    font-size: var(--size-s);
    color: var(--bad);
  }
</style>
