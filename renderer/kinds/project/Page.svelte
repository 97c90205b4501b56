<script lang="ts">
  import { t } from '../../messages/projects.ts'
  import ResourcePage from '../ResourcePage.svelte'
  import { icon } from './icon.ts'
  import ProjectDialog from './ProjectDialog.svelte'
</script>

<ResourcePage kind="project" {icon} texts={t} columns={[]}>
  {#snippet form(project, close)}<ProjectDialog {project} {close} />{/snippet}
</ResourcePage>
