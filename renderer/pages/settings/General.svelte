<script lang="ts">
  import { urlOf } from '../../../contract/api/client.ts'
  import { routes } from '../../../contract/api/routes.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/settings.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'
  import Facts, { type Fact } from '../../ui/Facts.svelte'
  import { unknown } from '../../ui/format.ts'
  import { fingerprint } from '../login/fingerprint.ts'
  import Members from './Members.svelte'
  import PublicAccess from './PublicAccess.svelte'

  const { login, cluster } = getConsole()
  const version = $derived(login.version)
  const facts = $derived<Fact[]>([
    { name: words.cluster, value: version?.cluster.name ?? unknown },
    { name: t.clusterId, value: id },
    { name: t.version, value: version ? `${version.version}, API ${version.api}` : unknown },
    { name: t.servedBy, value: version?.node.name ?? unknown },
    { name: t.caFingerprint, value: ca },
    { name: t.apiDescription, value: api },
    ...(login.isAdmin && cluster.info
      ? [
          {
            name: t.raft,
            value: t.raftState(cluster.info.term, cluster.info.applied_index, cluster.info.commit_index),
          },
        ]
      : []),
  ])
</script>

{#snippet id()}
  {#if version}<span class="mono">{version.cluster.id}</span>
    <CopyButton text={version.cluster.id} what={t.clusterIdCopied} />{:else}{unknown}{/if}
{/snippet}
{#snippet ca()}
  {#if version}
    <span class="mono">{fingerprint(version.ca_sha256)}</span>
    <CopyButton text={fingerprint(version.ca_sha256)} what={t.fingerprint} /><br />
    <a href={urlOf(routes['ca.get'], {})} download="submarine-ca.pem">{t.downloadCa}</a>
  {:else}{unknown}{/if}
{/snippet}
{#snippet api()}<a href={urlOf(routes['openapi.get'], {})} target="_blank">{t.openApi}</a>{/snippet}

<div class="auto-grid" style:--column="24rem">
  <Card title={t.aboutCluster}>
    <Facts {facts} />
    <p class="about"><a href={href('about')}>{t.licences}</a></p>
  </Card>

  {#if login.may('publicAccess.update')}<PublicAccess />{/if}
  {#if login.isAdmin}<div class="whole"><Members /></div>{/if}
</div>

<style>
  .whole {
    grid-column: 1 / -1;
  }
  .about {
    margin-top: 0.6rem;
  }
</style>
