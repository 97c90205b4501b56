<script lang="ts">
  import PageHead from '../../ui/PageHead.svelte'

  const { params }: { params: Readonly<Record<string, string>> } = $props()
</script>

<PageHead title={params['id'] ?? ''} />
