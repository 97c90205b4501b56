<script lang="ts">
  import { allItems } from '../../contract/api/all-pages.ts'
  import { homeVolume } from '../../contract/kinds/volume.ts'
  import { getConsole } from '../app/context.ts'
  import { t as datasets } from '../messages/datasets.ts'
  import { t } from '../messages/new-experiment.ts'
  import { t as storages } from '../messages/storages.ts'
  import { Reading } from '../ui/read.svelte.ts'
  import MountList from './MountList.svelte'
  import { localTime } from '../ui/format.ts'
  import SecretsField from './secret/SecretsField.svelte'

  type Values = Record<
    'datasets' | 'volumes' | 'mounts' | 'models' | 'inputs' | 'storages' | 'secrets',
    string
  >

  /** Picks the data of an experiment or a session. Each value has one entry per line. */
  let { form = $bindable(), errors = {} }: { form: Values; errors?: Partial<Values> } = $props()
  const { api, cluster, login } = getConsole()
  const refOf = ({ id, name, owner }: Record<'id' | 'name' | 'owner', string>) =>
    owner === login.user ? name : id
  const lastName = (ref: string) => ref.replace(/^.*\//, '')

  const recentVersions = (last: number) =>
    Array.from({ length: last > 1 ? Math.min(last, 5) : 0 }, (_, back) => last - back)

  function read<T>(list: Parameters<typeof allItems<T>>[0], sourceOf: (item: T) => string | string[]) {
    const reading = new Reading(async () => (await allItems(list)).flatMap(sourceOf))
    void reading.refresh()
    return reading
  }
  const known = {
    datasets: read(
      (query) => api.call('datasets.list', { query }),
      (one) => [refOf(one), ...recentVersions(one.version).map((version) => `${refOf(one)}@${version}`)],
    ),
    volumes: read(
      (query) => api.call('volumes.list', { query }),
      (one) => (one.team_writable ? one.id : one.owner === login.user ? one.name : []),
    ),
    mounts: read(
      async () => ({ ...(await api.call('mounts.list', {})), next_page_token: null }),
      ({ path }) => path,
    ),
    models: read(
      (query) => api.call('models.list', { query }),
      (one) => [refOf(one), ...Object.keys(one.aliases).map((alias) => `${refOf(one)}@${alias}`)],
    ),
    storages: read((query) => api.call('storages.list', { query }), refOf),
  }
  const propsOf = (key: keyof typeof known) => ({
    at: `/${key}`,
    error: errors[key],
    sources: known[key].value ?? [],
  })
  const outputs = $derived(cluster.experiments.filter((one) => one.started_at).slice(0, 200))
  /** A name means the user's newest experiment that has it, so all others need their ID. */
  const outputRefs = $derived(
    outputs.map(({ id, name }) =>
      cluster.experiments.find((one) => one.name === name && login.owns(one))?.id === id ? name : id,
    ),
  )
  function outputTitle(ref: string): string {
    const one = outputs[outputRefs.indexOf(ref)]
    return one
      ? `${one.name} (${one.owner}, ${localTime(one.created_at, Date.now())}) ${one.command?.slice(0, 50) ?? ''}`
      : ref
  }
</script>

<MountList
  {...propsOf('datasets')}
  label={datasets.datasets}
  targetOf={() => ''}
  bind:value={form.datasets}
/>
<MountList
  {...propsOf('volumes')}
  sources={[homeVolume, ...(known.volumes.value ?? [])]}
  label={t.volumes}
  mode="ro"
  targetOf={(name) => `/volumes/${lastName(name)}`}
  bind:value={form.volumes}
/>
<MountList
  {...propsOf('mounts')}
  label={t.mounts}
  hint={t.mountsHint}
  mode="rw"
  targetOf={(path) => path}
  bind:value={form.mounts}
/>
<MountList {...propsOf('models')} label={t.models} targetOf={() => ''} bind:value={form.models} />
<MountList
  at="/inputs"
  error={errors.inputs}
  sources={outputRefs}
  titleOf={outputTitle}
  label={t.inputs}
  hint={t.inputsHint}
  targetOf={(name) => `/inputs/${name}`}
  bind:value={form.inputs}
/>
<MountList
  {...propsOf('storages')}
  label={storages.storages}
  hint={t.storagesHint}
  bind:value={form.storages}
/>
<SecretsField error={errors.secrets} bind:value={form.secrets} />
