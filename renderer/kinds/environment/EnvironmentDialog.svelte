<script lang="ts">
  import { untrack } from 'svelte'
  import { stringify } from 'yaml'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { parseDefinition, requirementLines } from '../../../contract/kernels/definition.ts'
  import { presets } from '../../../contract/kernels/presets.ts'
  import type { Environment } from '../../../contract/kinds/environment.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/environments.ts'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'

  /** `environment` is the one to edit, or undefined to create one. */
  const { environment, close }: { environment: Environment | undefined; close: () => void } = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => environment)
  const formOf = ({
    id = '',
    kernel,
    cuda = '',
    driver = '',
    description = '',
    ...rest
  }: Partial<Environment>) => ({
    name: id,
    image: rest['docker-image'] ?? '',
    vmImage: rest['vm-image'] ?? '',
    cuda,
    driver,
    team: '',
    description,
    apt: rest.apt?.join(', ') ?? '',
    kernel: kernel ? stringify(kernel) : '',
  })
  let form = $state(formOf(before ?? {}))
  const fields = {
    name: !before && { label: words.name, at: '/path/environment' },
    image: { label: t.image, at: '/docker-image', example: 'python:3.12' },
    kernel: { label: t.packages, hint: t.packagesHint, optional: true, rows: 6 },
    apt: { label: t.apt, optional: true, example: 'libgl1, ffmpeg' },
    cuda: { label: t.cuda, optional: true, example: '12.4' },
    driver: { label: t.driver, optional: true, example: '550' },
    vmImage: { label: t.vmImage, at: '/vm-image', hint: t.vmImageHint, optional: true },
    team: !before && { label: words.team, hint: common.teamHint, optional: true },
    description: { label: common.description, optional: true },
  }

  /** An imported pack stays only while the kernel is unchanged. */
  function kernelFields(text: string): Pick<Environment, 'kernel' | 'packages'> {
    if (before && text === formOf(before).kernel) return { kernel: before.kernel, packages: before.packages }
    if (/^\w+:(\s|$)/m.test(text)) return { kernel: parseDefinition(text, t.packages).kernel }
    return text.trim() ? { kernel: { pip: requirementLines(text) } } : {}
  }

  async function save(): Promise<undefined> {
    const given = (key: keyof typeof form) => form[key].trim() || undefined
    const body = {
      'docker-image': form.image.trim(),
      'vm-image': given('vmImage'),
      ...kernelFields(form.kernel),
      apt: form.apt.match(/[^\s,，]+/g) ?? undefined,
      cuda: given('cuda'),
      driver: given('driver'),
      team: given('team'),
      description: form.description,
    }
    const { id } = await api.call('environments.put', {
      params: { environment: form.name.trim() },
      body,
      headers: before ? {} : createOnly,
    })
    notices.good(common.saved(id))
  }
</script>

<FormDialog
  title={before ? common.editOne(before.id) : t.create}
  {close}
  {save}
  lacking={!form.name.trim() || !form.image.trim()}
>
  <TextFields bind:form {fields} />
  {#if !before}
    <div class="toolbar">
      {t.presets}
      {#each Object.entries(presets) as [id, preset] (id)}
        <Button small onclick={() => (form = formOf({ id, ...preset }))}>{id}</Button>
      {/each}
    </div>
  {/if}
</FormDialog>
