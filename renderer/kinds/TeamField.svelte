<script lang="ts">
  import { getConsole } from '../app/context.ts'
  import { t } from '../messages/new-experiment.ts'
  import { words } from '../messages/words.ts'
  import Field from '../ui/Field.svelte'

  /** Chooses the team of a job, session or endpoint, where '' is none. It is hidden if the user has no team. */
  let { value = $bindable(), error }: { value: string; error?: string | undefined } = $props()
  const { login } = getConsole()
  const own = $derived(
    (login.me?.teams ?? []).filter(({ role }) => role !== 'viewer').map(({ team }) => team),
  )
  const names = $derived(new Set([...own, value].filter(Boolean)))
</script>

{#if names.size}
  <Field label={words.team} at="/team" hint={t.teamHint} {error} isSet={!!value}>
    {#snippet children(control)}
      <select {...control} bind:value>
        <option value="">{t.noTeam}</option>
        {#each names as name (name)}<option value={name}>{name}</option>{/each}
      </select>
    {/snippet}
  </Field>
{/if}
