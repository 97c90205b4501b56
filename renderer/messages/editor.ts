import { texts } from './language.ts'

/** The text of a spec, and what the cluster says of it. */
export const t = texts({
  spec: ['Spec', '规格'],
  specText: ['Spec as YAML', 'YAML 规格'],
  same: [
    'Form and text are the same spec: change either. From a terminal: `submarine experiment submit -f spec.yaml`',
    '表单与文本是同一份规格，修改任意一边即可。在命令行中：`submarine experiment submit -f spec.yaml`',
  ],
  startsOn: [
    (nodes: string) => `It would start at once, on ${nodes}.`,
    (nodes) => `将立即在 ${nodes} 上启动。`,
  ],
  startsNow: ['It would start at once.', '将立即启动。'],
  waits: [(why: string) => `It would wait: ${why}`, (why) => `需要等待：${why}`],
  faults: [
    (count: number) => `${count} ${count === 1 ? 'fault' : 'faults'} in the text`,
    (count) => `文本中有 ${count} 处错误`,
  ],
})
