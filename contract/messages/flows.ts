import { templates } from './catalog.ts'
import { type Args, ended } from './format.ts'

/** The reasons and events of pipelines and sweeps. */
export const flows = templates({
  'flow.retried': [
    ({ who, name }: Args<'who' | 'name'>) => `${who} retried ${name}`,
    ({ who, name }) => `${who} 重试了 ${name}`,
  ],
  'flow.refused': [
    ({ cause }: Args<'cause'>) => `Could not start: ${ended(cause)}`,
    ({ cause }) => `无法启动：${ended(cause, '。')}`,
  ],
  'flow.delayed': [
    ({ cause }: Args<'cause'>) => `Waiting to continue: ${ended(cause)}`,
    ({ cause }) => `等待继续：${ended(cause, '。')}`,
  ],
  'flow.no_owner': ['The owner was disabled or deleted.', '所有者已被禁用或删除。'],
  'flow.no_cause': ['No reason was recorded.', '未记录原因。'],
  'pipeline.step_failed': [
    ({ step, cause }: Args<'step' | 'cause'>) => `Step ${step} did not succeed: ${cause}`,
    ({ step, cause }) => `步骤 ${step} 未成功：${cause}`,
  ],
  'pipeline.restarted': [
    ({ field, earlier }: Args<'field' | 'earlier'>) =>
      `Restarted from the beginning, because its ${field} changed. The earlier results are in ${earlier}.`,
    ({ field, earlier }) => `由于 ${field} 已更改，已从头重新开始。之前的结果在 ${earlier} 中。`,
  ],
  'pipeline.output_missing': [
    ({ path }: Args<'path'>) =>
      `The declared output ${path} was not saved. Write it to /output or the working directory.`,
    ({ path }) => `未保存已声明的输出 ${path}。请将其写入 /output 或工作目录。`,
  ],
  'pipeline.registered': [
    ({ model }: Args<'model'>) => `Registered model ${model}.`,
    ({ model }) => `已注册模型 ${model}。`,
  ],
  'pipeline.deployed': [
    ({ endpoint }: Args<'endpoint'>) => `Started the rollout of endpoint ${endpoint}.`,
    ({ endpoint }) => `已开始发布端点 ${endpoint}。`,
  ],
  'sweep.pruned': [
    ({ step }: Args<never, 'step'>) => `Stopped early: other trials were better at step ${step}.`,
    ({ step }) => `已提前停止：其他试验在第 ${step} 步表现更好。`,
  ],
  'sweep.budget': [
    ({ hours }: Args<never, 'hours'>) => `The sweep reached its limit of ${hours} GPU-hours.`,
    ({ hours }) => `超参数搜索已达到 ${hours} GPU 小时的上限。`,
  ],
  'sweep.complete': ['The sweep needs no more trials.', '超参数搜索不再需要新的试验。'],
  'sweep.no_metric': [
    ({ metric }: Args<'metric'>) =>
      `No trial logged a finite value for ${metric}. Log it with submarine.log_metric, MLflow or TensorBoard, and check its name. With nested runs, log it in the top-level run.`,
    ({ metric }) =>
      `没有试验记录 ${metric} 的有限值。请使用 submarine.log_metric、MLflow 或 TensorBoard 记录该指标，并检查其名称。使用嵌套运行时，请在顶层运行中记录。`,
  ],
  'sweep.all_failed': [
    ({ cause }: Args<'cause'>) => `No trial succeeded. Trial 0: ${cause}`,
    ({ cause }) => `没有试验成功。试验 0：${cause}`,
  ],
  'sweep.sampler_failed': [
    ({ id, cause }: Args<'id' | 'cause'>) => `The Optuna sampler ${id} ended: ${cause}`,
    ({ id, cause }) => `Optuna 采样器 ${id} 已结束：${cause}`,
  ],
})
