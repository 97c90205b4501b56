import { settingNames, settings, settingText } from '../../../contract/cluster/config.ts'
import { code, escaped, page, table } from './markdown.ts'

export const configPage = (): string =>
  page(
    'Cluster settings',
    'All users can list these settings with `submarine cluster config get`. Admins change one with `submarine cluster config set NAME VALUE`, and restore its default with `submarine cluster config set NAME --unset`. In the console, use **Settings > Cluster settings**.',
    'To change a setting, a token with scopes needs `cluster:admin` and the permission below.',
    table(
      ['Name', 'Default', 'Permission', 'Description'],
      settingNames.map((name) => {
        const { default: value, permission, text } = settings[name]
        return [code(name), code(settingText(name, value)), code(permission), escaped(text[0])]
      }),
    ),
  )
