import { texts } from './language.ts'

export const t = texts({
  open: ['Open TensorBoard', '打开 TensorBoard'],
  installing: ['Installing TensorBoard…', '正在安装 TensorBoard…'],
  starting: ['Starting TensorBoard…', '正在启动 TensorBoard…'],
  details: ['Show details', '查看详情'],
  failed: ['Failed to open TensorBoard', '无法打开 TensorBoard'],
})
