<script lang="ts">
  import Pencil from '@lucide/svelte/icons/pencil'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import { asked } from './actions.ts'
  import { tagText } from './notes.ts'
  import NotesDialog from './NotesDialog.svelte'

  /** Shows the description and tags added after submission. */
  const { experiment }: { experiment: Experiment } = $props()
  const { login } = getConsole()
  let editing = $state(false)
  const tags = $derived(Object.entries(experiment.tags))
</script>

<div class={['notes', { bare: !experiment.description && !tags.length }]}>
  {#if experiment.description}<p class="text">{experiment.description}</p>{/if}
  {#each tags as tag (tag[0])}<Badge>{tagText(tag)}</Badge>{/each}
  {#if login.may('experiments.edit', asked(experiment))}
    {const hasNotes = $derived(experiment.description || tags.length)}
    <Button
      small
      kind="quiet"
      icon={Pencil}
      label={hasNotes ? t.editNotes : undefined}
      onclick={() => (editing = true)}
    >
      {hasNotes ? t.edit : t.describe}
    </Button>
  {/if}
</div>
{#if editing}<NotesDialog {experiment} close={() => (editing = false)} />{/if}

<style>
  .notes {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.35rem 0.5rem;
  }
  /* Offset the button's padding to align its label with the surrounding text. */
  .bare {
    margin-inline-start: -0.5rem;
  }
  .text {
    flex-basis: 100%;
    max-width: 70ch;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    color: var(--text-2);
  }
</style>
