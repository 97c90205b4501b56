import { texts } from './language.ts'

/** The buttons below a failure, which open the form for running an experiment again. */
export const t = texts({
  addPackages: [(names: string) => `Add ${names}…`, (names) => `添加 ${names}…`],
  useDate: [(date: string) => `Use the packages of ${date}…`, (date) => `使用 ${date} 的软件包…`],
  requestGpu: ['Request a GPU…', '申请 GPU…'],
  doubleMemory: ['Double the memory…', '内存加倍…'],
})
