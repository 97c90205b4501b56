import { texts } from './language.ts'

export const t = texts({
  create: ['New template', '新建模板'],
  empty: ['No saved templates', '暂无已保存的模板'],
  hint: [
    'A template is an experiment with parameters. You can save any experiment as a template.',
    '模板是带参数的实验。任何实验都可以保存为模板。',
  ],
  builtin: ['Built-in templates', '内置模板'],
  saved: ['Saved templates', '已保存的模板'],
  parameters: ['Parameters', '参数'],
  runOne: [(name: string) => `Run ${name}`, (name) => `运行 ${name}`],
  saveAs: ['Save as template', '保存为模板'],
  notLoaded: ['Could not load the spec', '无法加载实验配置'],
  yamlHint: [
    'Declare each parameter under `parameters`, such as `{ name: lr, default: 0.1 }`, and use it as `{{lr}}`.',
    '在 `parameters` 下声明参数，例如 `{ name: lr, default: 0.1 }`，并以 `{{lr}}` 引用。',
  ],
  listHint: ['One value per line.', '每行一个值。'],
  dataHint: ['One location per line, such as `dataset://NAME`.', '每行一个位置，例如 `dataset://NAME`。'],
  ownCode: ['Use your own code', '使用自己的代码'],
  overrides: ['Overrides', '覆盖设置'],
  experimentName: ['Experiment name', '实验名称'],
})
