<script lang="ts">
  import { untrack } from 'svelte'
  import type { Sharing } from '../../../contract/api/sharing.ts'
  import { type Level, visibilities, type Visibility } from '../../../contract/api/permission.ts'
  import { jobScopeTitles, levels as levelWords, t, visibilities as seenBy } from '../../messages/sharing.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { withoutShare, withShare } from './sharing.ts'
  import HandoverButton from '../users/HandoverButton.svelte'
  import type { HandoverRequest } from '../../../contract/data/handover.ts'
  import type { JobScope, ProjectSharing } from '../../../contract/kinds/project.ts'
  import { jobScopes } from '../../../contract/kinds/project-jobs.ts'

  interface Props {
    /** The shared object. */
    name: string
    /** Lets an admin hand over the object. */
    handover?: Pick<HandoverRequest, 'kind' | 'ref'>
    sharing: Sharing
    /** A note on the permissions that a share gives. */
    effect?: string | undefined
    team?: string | null
    /** The access levels to offer. */
    levels: readonly Level[]
    /** Whether to show the visibility setting. */
    visible?: boolean
    /** For a project: returns which of the user's jobs a subject gets, unless the user chooses others. */
    usualJobs?: ((subject: string) => JobScope) | undefined
    /** Resolves to an error message, or to undefined on success. */
    save: (sharing: ProjectSharing) => Promise<string | undefined>
    close: () => void
  }
  const {
    name,
    handover,
    sharing,
    effect,
    team = null,
    levels,
    visible = false,
    usualJobs,
    save,
    close,
  }: Props = $props()
  let visibility = $state<Visibility>(untrack(() => sharing.visibility))
  let shares = $state.raw(untrack(() => sharing.shares))
  let kind = $state<'user' | 'team'>('user')
  let chosenJobs = $state.raw<Record<string, JobScope>>({})
  let added = $state('')
  let level = $state<Level>(untrack(() => levels[0] ?? 'read'))
  const seen = $derived(visibilities.filter((one) => one !== 'team' || team !== null))

  const withTyped = () =>
    added.trim() ? withShare(shares, { with: `${kind}:${added.trim()}`, level }) : shares
  function add() {
    shares = withTyped()
    added = ''
  }

  /** A typed name stays in its field, where a typo can be corrected. */
  function done() {
    const jobs = Object.entries(chosenJobs).filter(([subject]) => shares.some((one) => one.with === subject))
    return save({
      visibility,
      shares: [...withTyped()],
      ...(jobs.length > 0 && { jobs: Object.fromEntries(jobs) }),
    })
  }
</script>

<FormDialog title={t.shareOne(name)} verb={t.share} {close} save={done}>
  {#if visible}
    <Field label={t.visibility}>
      {#snippet children(control)}
        <select {...control} bind:value={visibility}>
          {#each seen as one (one)}<option value={one}>{seenBy[one]}</option>{/each}
        </select>
      {/snippet}
    </Field>
  {/if}
  <ul aria-label={t.sharedWith}>
    {#each shares as share (share.with)}
      <li>
        <span>{share.with.replace(':', ' ')}</span>
        <span>{levelWords[share.level]}</span>
        <Button
          small
          label={t.stopSharing(share.with)}
          onclick={() => (shares = withoutShare(shares, share.with))}
        >
          {words.remove}
        </Button>
        {#if usualJobs}
          <select
            aria-label={t.jobsFor(share.with)}
            value={chosenJobs[share.with] ?? usualJobs(share.with)}
            onchange={({ currentTarget }) =>
              (chosenJobs = { ...chosenJobs, [share.with]: currentTarget.value as JobScope })}
          >
            {#each jobScopes as one (one)}<option value={one}>{jobScopeTitles[one]}</option>{/each}
          </select>
        {/if}
      </li>
    {:else}<li>{t.noShares}</li>{/each}
  </ul>
  <div class="add">
    <select aria-label={t.userOrTeam} bind:value={kind}>
      <option value="user">{words.user}</option>
      <option value="team">{words.team}</option>
    </select>
    <input aria-label={words.name} placeholder={words.name} autocapitalize="none" bind:value={added} />
    <select aria-label={t.accessLevel} bind:value={level}>
      {#each levels as one (one)}<option value={one}>{levelWords[one]}</option>{/each}
    </select>
    <Button disabled={!added.trim()} onclick={add}>{words.add}</Button>
  </div>
  {#if effect}<p>{effect}</p>{/if}
  {#if usualJobs}<p>{t.jobsHint}</p>{/if}
  {#snippet more()}{#if handover}<HandoverButton {...handover} closed={close} />{/if}{/snippet}
</FormDialog>

<style>
  ul {
    display: grid;
    gap: 0.5rem;
  }
  li {
    display: grid;
    grid-template-columns: 1fr auto auto;
    align-items: center;
    gap: 0.5rem;
    color: var(--text);
  }
  li select {
    grid-column: 1 / -1;
  }
  .add {
    display: grid;
    grid-template-columns: auto minmax(4rem, 1fr) auto auto;
    gap: 0.375rem;
  }
</style>
