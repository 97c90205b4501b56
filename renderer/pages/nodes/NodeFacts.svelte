<script lang="ts">
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/nodes.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'
  import Facts, { type Fact } from '../../ui/Facts.svelte'
  import { bytes, cores, unknown } from '../../ui/format.ts'
  import Time from '../../ui/Time.svelte'

  const { node }: { node: Node } = $props()
  const { login } = getConsole()
  const found = $derived(node.inventory)
  const driver = $derived(found?.gpus.find((gpu) => gpu.driver !== undefined))
  const capabilities = $derived([...new Set(found?.gpus.flatMap((gpu) => gpu.compute_capability ?? []))])
  const facts = $derived<Fact[]>([
    { name: t.hostName, value: found?.hostname ?? unknown },
    { name: t.address, value: address },
    { name: t.system, value: found ? `${found.os}, ${found.arch}` : unknown },
    { name: t.kernel, value: found?.kernel ?? unknown },
    { name: t.processor, value: found ? `${found.cpu.model}, ${t.cpus(found.cpu.cores)}` : unknown },
    { name: words.memory, value: bytes(found?.memory) },
    {
      name: t.allocatableLabel,
      value: node.allocatable
        ? t.allocatable(cores(node.allocatable.cpu), bytes(node.allocatable.memory), node.allocatable.gpu)
        : unknown,
    },
    {
      name: t.docker,
      value: found
        ? found.docker
          ? `${found.docker.version}, cgroup ${found.docker.cgroup}`
          : t.noneFound
        : unknown,
    },
    ...(driver ? [{ name: t.driver, value: t.driverAnd(driver.driver ?? '', driver.cuda) }] : []),
    ...(capabilities.length ? [{ name: t.capability, value: capabilities.join(', ') }] : []),
    { name: t.runtimes, value: found?.runtimes.join(', ') || t.noRuntime },
    { name: t.defaultImage, value: found?.default_image ?? unknown },
    { name: t.agent, value: agent },
    {
      name: t.labels,
      value:
        Object.entries(node.labels ?? {})
          .map(([key, value]) => `${key}=${value}`)
          .join(', ') || t.none,
    },
    { name: t.joined, value: joined },
    { name: t.nodeId, value: id },
  ])
</script>

{#snippet agent()}
  {found ? t.agentOn(found.agent_version, found.node_version) : unknown}
  {#if login.may('upgrade.get')}<br /><a href={href('upgrades')}>{t.versions}</a>{/if}
{/snippet}
{#snippet address()}<span class="mono">{node.address}</span>{/snippet}
{#snippet joined()}<Time at={node.joined_at} />{/snippet}
{#snippet id()}<span class="mono">{node.id}</span>
  <CopyButton text={node.id} what={t.nodeIdCopied} />{/snippet}

<Card title={t.host}><Facts {facts} /></Card>
