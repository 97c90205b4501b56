<script lang="ts">
  import Send from '@lucide/svelte/icons/send-horizontal'
  import { href } from '../../app/routes.ts'
  import { t as source } from '../../messages/code-source.ts'
  import { t } from '../../messages/new-experiment.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import { bytes } from '../../ui/format.ts'
  import FormResult from './FormResult.svelte'
  import type { NewExperiment } from './new-experiment.svelte.ts'

  const { form, check }: { form: NewExperiment; check: () => void } = $props()
  const doing = { upload: t.uploading, submit: t.submitting, check: t.submit }
</script>

<!-- The buttons and their result stay visible while the form scrolls. -->
<div class="foot">
  <FormResult {form} />
  {#if form.fetched !== undefined}<p role="status">{source.fetching(bytes(form.fetched))}</p>{/if}
  <div class="toolbar">
    <Button
      kind="primary"
      type="submit"
      disabled={form.found !== undefined}
      icon={Send}
      busy={form.busy === 'submit' || form.busy === 'upload'}
    >
      {form.busy ? doing[form.busy] : t.submit}
    </Button>
    <Button busy={form.busy === 'check'} onclick={check}>{t.check}</Button>
    <Button kind="quiet" href={href('experiments')}>{words.cancel}</Button>
  </div>
</div>

<style>
  .foot {
    position: sticky;
    z-index: 2;
    /* Down to the window's edge, over the page's padding. */
    bottom: -2rem;
    display: grid;
    gap: 0.75rem;
    padding-block: 0.75rem;
    border-top: 1px solid var(--line);
    background: var(--bg);
  }
  @media (width < 900px) {
    .foot {
      bottom: -1rem;
    }
  }
</style>
