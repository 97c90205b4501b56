<script lang="ts">
  import type { Secret } from '../../../contract/kinds/secret.ts'
  import { secretKinds, t } from '../../messages/secrets.ts'
  import ResourcePage from '../ResourcePage.svelte'
  import { icon } from './icon.ts'
  import SecretDialog from './SecretDialog.svelte'
</script>

{#snippet kind(one: Secret)}{secretKinds[one.kind]}{one.principal
    ? ` (${one.principal})`
    : ''}{#if one.url}<small>{one.url}</small>{/if}{/snippet}

<ResourcePage
  kind="secret"
  {icon}
  texts={t}
  columns={[{ key: 'kind', title: t.kind, cell: kind, by: (one) => one.kind }]}
>
  {#snippet form(secret, close)}<SecretDialog {secret} {close} />{/snippet}
</ResourcePage>
