<script lang="ts">
  import CalendarClock from '@lucide/svelte/icons/calendar-clock'
  import type { Reservation } from '../../../contract/workload/scheduling.ts'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/queue.ts'
  import { clock } from '../../state/clock.svelte.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import { named } from '../sharing/sharing.ts'
  import ReservationDialog from './ReservationDialog.svelte'

  const { api, cluster, notices, login } = getConsole()
  const reading = new Reading(async () => (await api.call('reservations.list', {})).items)
  let making = $state(false)
  const mayReserve = $derived(login.may('reservations.create'))
  onUrlAction({ new: () => (making = true) })
  const columns = $derived<Column<Reservation>[]>([
    { key: 'name', title: t.reservation, cell: name },
    { key: 'for', title: t.reservedFor, cell: holders },
    { key: 'what', title: t.resources, cell: what, grow: true },
    { key: 'from', title: t.from, cell: from },
    { key: 'to', title: t.to, cell: to },
    ...(mayReserve
      ? [{ key: 'do', title: t.deleteReservation, cell: deleteButton, quiet: true, end: true }]
      : []),
  ])
  const now = $derived(new Date(clock.now).toISOString())

  async function remove({ id, name: called }: Reservation) {
    await notices.outcome(
      () => api.call('reservations.delete', { params: { reservation: id } }),
      t.reservationDeleted(called),
      t.reservationNotDeleted(called),
    )
    await reading.refresh()
  }
  function closed() {
    making = false
    void reading.refresh()
  }
</script>

{#snippet name({ name: called, starts_at, ends_at }: Reservation)}{called}
  {#if ends_at <= now}<Badge>{t.past}</Badge>{:else if starts_at <= now}<Badge tone="accent">{t.now}</Badge
    >{/if}{/snippet}
{#snippet holders(row: Reservation)}{row.holders.map(named).join(', ')}{/snippet}
{#snippet what({ nodes, gpus }: Reservation)}
  {@const names = nodes.map((node) => cluster.nodeName(node) ?? node).join(', ')}
  {gpus === null ? names : t.gpusOnNodes(gpus, names)}
{/snippet}
{#snippet from(row: Reservation)}<Time at={row.starts_at} />{/snippet}
{#snippet to(row: Reservation)}<Time at={row.ends_at} />{/snippet}
{#snippet deleteButton(row: Reservation)}
  {#if row.ends_at > now}
    {@const title = t.deleteReservationTitle(row.name)}
    <ConfirmButton
      verb={t.deleteReservation}
      label={title}
      title="{title}?"
      effect={t.deleteReservationEffect}
      act={() => remove(row)}
    />{/if}
{/snippet}

{#snippet add()}<Button onclick={() => (making = true)}>{t.newReservation}</Button>{/snippet}
<List
  label={t.reservations}
  {reading}
  what={t.loadingReservations}
  {columns}
  key={(row) => row.id}
  hint={t.reservationHint}
  empty={t.noReservations}
  command={mayReserve
    ? 'submarine reservation create course --for team:vision --node gpu-1 --from +2h --duration 4h'
    : undefined}
  icon={CalendarClock}
  add={mayReserve ? add : undefined}
  follows="reservation"
/>
{#if making}<ReservationDialog close={closed} />{/if}
