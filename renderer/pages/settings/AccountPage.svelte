<script lang="ts">
  import { t } from '../../messages/settings.ts'
  import Card from '../../ui/Card.svelte'
  import Account from './Account.svelte'
  import Appearance from './Appearance.svelte'
  import CommandLine from './CommandLine.svelte'
  import Installers from './Installers.svelte'
</script>

<div class="auto-grid" style:--column="24rem">
  <Account />
  <Appearance />
  <Card title={t.fromTerminal}><CommandLine /></Card>
  <Installers />
</div>
