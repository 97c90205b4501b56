<script lang="ts">
  import CircleAlert from '@lucide/svelte/icons/circle-alert'
  import CircleCheck from '@lucide/svelte/icons/circle-check'
  import CircleHelp from '@lucide/svelte/icons/circle-question-mark'
  import CircleX from '@lucide/svelte/icons/circle-x'
  import { render } from '../../../contract/messages/hosts.ts'
  import type { HostCheck } from '../../../main/bridge/hosts.ts'
  import { askDesktop } from '../../api/desktop.ts'
  import { language } from '../../messages/language.ts'
  import { checkNames, checkStates, t } from '../../messages/hosts.ts'
  import Button from '../../ui/Button.svelte'
  import CleanHost from './CleanHost.svelte'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import { mayIgnore } from './hosts.ts'

  interface Props {
    target: string
    check: HostCheck
    busy: boolean
    /** The user chose to ignore this failed check. */
    ignored: boolean
  }
  const { target, check, busy, ignored }: Props = $props()
  const icons = { ok: CircleCheck, warn: CircleAlert, failed: CircleX, unknown: CircleHelp }
  const Icon = $derived(icons[check.state])
  const name = $derived((checkNames as Record<string, string>)[check.id] ?? check.title)
  const at = $derived({ target, check: check.id })
</script>

<li class={check.state}>
  <span class="icon" title={checkStates[check.state]}><Icon size={15} /></span>
  <div>
    <p class="line">
      <span class="name">{name}</span>
      <span class="visually-hidden">{checkStates[check.state]}:</span>
      <span class="what">{render(check.what, language)}</span>
    </p>
    {#if check.state !== 'ok'}
      {#if check.why}<p class="why">{render(check.why, language)}</p>{/if}
      {#if check.command}<CodeBlock code={check.command} />{/if}
      <div class="actions">
        {#if check.fixable}
          <Button small kind="primary" {busy} onclick={() => void askDesktop('hosts.repair', at)}>
            {t.fix}
          </Button>
        {/if}
        <Button small disabled={busy} onclick={() => void askDesktop('hosts.check', at)}>{t.again}</Button>
        {#if mayIgnore(check)}
          <Button
            small
            kind="quiet"
            onclick={() => void askDesktop('hosts.ignore', { ...at, ignored: !ignored })}
          >
            {ignored ? t.stopIgnoring : t.ignore}
          </Button>
        {:else if check.id === 'agent' && check.state === 'failed' && !check.fixable}
          <CleanHost {target} />
        {/if}
      </div>
    {/if}
  </div>
</li>

<style>
  li {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    gap: 0.5rem;
    padding: 0.3rem 0;
  }
  .icon {
    margin-top: 0.15rem;
  }
  .ok .icon {
    color: var(--good);
  }
  .warn .icon {
    color: var(--warn);
  }
  .failed .icon {
    color: var(--bad);
  }
  .name {
    font-weight: 550;
  }
  .what {
    margin-left: 0.25rem;
    color: var(--text-2);
    overflow-wrap: anywhere;
  }
  .why {
    color: var(--text-2);
  }
  .actions {
    display: flex;
    gap: 0.4rem;
    margin: 0.45rem 0 0.35rem;
  }
</style>
