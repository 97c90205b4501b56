<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { densities, looks, motions } from '../../messages/app.ts'
  import { type Language, languages } from '../../messages/language.ts'
  import { t } from '../../messages/settings.ts'
  import { choices } from '../../state/choices.ts'
  import Card from '../../ui/Card.svelte'
  import Choice from '../../ui/Choice.svelte'

  const { preferences } = getConsole()
  const named = <K extends string>(keys: readonly K[], names: Readonly<Record<K, string>>) =>
    keys.map((key) => ({ key, title: names[key] }))
  const spoken = named(Object.keys(languages) as Language[], languages)
</script>

<Card title={t.appearance}>
  <dl>
    <dt>{t.language}</dt>
    <dd>
      <Choice
        label={t.language}
        options={spoken}
        current={preferences.language}
        select={(language) => (preferences.language = language)}
      />
    </dd>
    <dt>{t.theme}</dt>
    <dd>
      <Choice
        label={t.theme}
        options={named(choices.theme, looks)}
        current={preferences.chosen.theme}
        select={(theme) => preferences.choose('theme', theme)}
      />
    </dd>
    <dt>{t.density}</dt>
    <dd>
      <Choice
        label={t.density}
        options={named(choices.density, densities)}
        current={preferences.chosen.density}
        select={(density) => preferences.choose('density', density)}
      />
    </dd>
    <dt>{t.motion}</dt>
    <dd>
      <Choice
        label={t.motion}
        options={named(choices.motion, motions)}
        current={preferences.chosen.motion}
        select={(motion) => preferences.choose('motion', motion)}
      />
    </dd>
  </dl>
  <p>{t.savedLocally}</p>
</Card>

<style>
  dl {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    gap: 0.625rem 1rem;
    align-items: center;
  }
  dt,
  p {
    color: var(--text-2);
  }
  dd {
    overflow-x: auto;
  }
  p {
    margin-top: 0.75rem;
    font-size: var(--size-s);
  }
</style>
