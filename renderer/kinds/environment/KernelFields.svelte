<script lang="ts">
  import { t } from '../../messages/environments.ts'
  import TextFields from '../../ui/TextFields.svelte'
  import type { KernelValues } from './kernel-form.ts'

  /** Chooses the packages of a run: those of the project in its code, and further ones. */
  interface Props {
    form: KernelValues
    errors?: Partial<Record<keyof KernelValues, string>>
  }
  let { form = $bindable(), errors = {} }: Props = $props()
  const field = (key: keyof KernelValues, at: string, label: string, example: string) => ({
    label,
    example,
    at: `/kernel/${at}`,
    error: errors[key],
  })
  const options = [
    ['', t.install],
    ['no', t.doNotInstall],
  ] as const
  const project = $derived({
    install: { label: t.dependencies, options },
    kernelFile: !form.install && field('kernelFile', 'file', t.dependencyFile, t.detected),
    extras: !form.install && field('extras', 'extras', t.extras, 'training'),
    groups: !form.install && field('groups', 'groups', t.groups, 'test'),
    python: field('python', 'python', t.python, t.detected),
    asOf: field('asOf', 'asOf', t.asOf, t.asOfExample),
  })
  const packages = $derived({
    ...field('packages', 'with', t.morePackages, 'wandb'),
    hint: t.onePerLine,
    rows: 2,
  })
</script>

<TextFields bind:form fields={project} />
<TextFields bind:form fields={{ packages, apt: field('apt', 'apt', t.apt, 'libgl1, ffmpeg') }} />
