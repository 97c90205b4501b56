<script lang="ts">
  import KeyRotation from './KeyRotation.svelte'
  import Backup from './Backup.svelte'
  import FullBackups from './FullBackups.svelte'
</script>

<div class="column">
  <Backup />
  <FullBackups />
  <KeyRotation />
</div>

<style>
  .column {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 1rem;
  }
</style>
