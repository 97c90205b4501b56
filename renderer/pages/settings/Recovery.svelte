<script lang="ts">
  import KeyRotation from './KeyRotation.svelte'
  import Backup from './Backup.svelte'
</script>

<div class="column">
  <Backup />
  <KeyRotation />
</div>

<style>
  .column {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 1rem;
  }
</style>
