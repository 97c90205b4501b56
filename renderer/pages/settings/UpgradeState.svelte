<script lang="ts">
  import Pause from '@lucide/svelte/icons/pause'
  import Play from '@lucide/svelte/icons/play'
  import type { RouteId } from '../../../contract/api/routes.ts'
  import type { Upgrade } from '../../../contract/cluster/upgrade.ts'
  import { inDesktop } from '../../api/desktop.ts'
  import { getConsole } from '../../app/context.ts'
  import { t as app } from '../../messages/app.ts'
  import { t } from '../../messages/upgrade.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import Meter from '../../ui/Meter.svelte'
  import { localized } from '../../messages/localized.ts'

  const { upgrade, changed }: { upgrade: Upgrade; changed: () => void } = $props()
  const { api, notices, login } = getConsole()
  let busy = $state(false)
  const versions = $derived([...new Set(upgrade.nodes.map(({ version }) => version ?? t.notReported))])
  const title = $derived.by(() => {
    const { version, direction } = upgrade
    if (version === null) return t.upgrade
    return direction === 'back' ? t.backFrom(version) : t.toVersion(version)
  })
  const concerned = $derived(upgrade.nodes.filter(({ state }) => state !== null))
  const done = $derived(concerned.filter(({ state }) => state === 'done').length)
  const isOpen = $derived(upgrade.state !== 'none' && upgrade.state !== 'done')
  const own = $derived(upgrade.nodes.find(({ node }) => node === login.version?.node.id)?.version)
  const isOlder = $derived(!inDesktop() && !!own && !!login.version && own !== login.version.version)

  async function act(
    route: Extract<RouteId, 'upgrade.pause' | 'upgrade.resume' | 'upgrade.rollback'>,
    told: string,
    failed: string,
  ) {
    busy = true
    await notices.outcome(() => api.call(route, {}), told, failed)
    busy = false
    changed()
  }
</script>

<Card {title}>
  <div class="stack">
    {#if isOpen}
      <Meter label={t.agents} value={done / concerned.length} text={t.doneOf(done, concerned.length)} />
      <p class={{ bad: upgrade.state === 'failed' }} role={upgrade.state === 'failed' ? 'alert' : 'status'}>
        {upgrade.message ? localized(upgrade) : t.inProgress}
      </p>
    {:else}
      <p>{versions.length === 1 ? t.allRun(versions[0] ?? '') : t.differ}</p>
    {/if}
    {#if isOlder}
      <p>
        {t.olderPage(login.version?.version ?? '')}
        <Button small onclick={() => location.reload()}>{app.reload}</Button>
      </p>
    {/if}
    {#if upgrade.state !== 'none'}
      <div class="toolbar">
        {#if upgrade.state === 'running'}
          <Button icon={Pause} {busy} onclick={() => void act('upgrade.pause', t.paused, t.notPaused)}>
            {t.pause}
          </Button>
        {:else if upgrade.state === 'paused'}
          <Button icon={Play} {busy} onclick={() => void act('upgrade.resume', t.resumed, t.notResumed)}>
            {t.resume}
          </Button>
        {/if}
        {#if upgrade.no_way_back === null}
          <ConfirmButton
            verb={t.rollBack}
            title={t.rollBackTitle(upgrade.version ?? '')}
            effect={t.rollBackEffect}
            act={() => act('upgrade.rollback', t.rollingBack, t.notRolledBack)}
          />
        {:else}<p class="muted">
            {t.cannotRollBack(localized({ message: upgrade.no_way_back, text: upgrade.no_way_back_text }))}
          </p>{/if}
      </div>
    {/if}
  </div>
</Card>

<style>
  .bad {
    color: var(--bad);
  }
</style>
