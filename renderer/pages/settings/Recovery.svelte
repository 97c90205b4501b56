<script lang="ts">
  import KeyRotation from './KeyRotation.svelte'
  import Backup from './Backup.svelte'
  import FullBackups from './FullBackups.svelte'
</script>

<div class="stack">
  <FullBackups />
  <Backup />
  <KeyRotation />
</div>
