import { texts } from './language.ts'

/** Text of the spec editor and of dry-run results. */
export const t = texts({
  spec: ['Spec', '规格'],
  specText: ['Spec as YAML', 'YAML 规格'],
  syncHint: [
    'The form and the YAML stay in sync, so you can edit either. To submit from a terminal, run `submarine experiment submit -f spec.yaml`.',
    '表单与 YAML 保持同步，可任选其一编辑。如需在终端中提交，请运行 `submarine experiment submit -f spec.yaml`。',
  ],
  submitsTo: [
    (name: string) => `The experiment can be submitted to compute cluster ${name}.`,
    (name) => `实验可提交到计算集群 ${name}。`,
  ],
  startsOn: [
    (nodes: string) => `The experiment can start now on ${nodes}.`,
    (nodes) => `实验可立即在 ${nodes} 上启动。`,
  ],
  startsNow: ['The experiment can start now.', '实验可立即启动。'],
  wouldQueue: [(why: string) => `The experiment will be queued. ${why}`, (why) => `实验将进入队列。${why}`],
  errors: [(count: number) => `${count} ${count === 1 ? 'error' : 'errors'}`, (count) => `${count} 处错误`],
})
