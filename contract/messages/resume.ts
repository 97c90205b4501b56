import { counted } from '../grammar/counted.ts'
import { templates } from './catalog.ts'
import { type Args, ended, endedZh } from './format.ts'

/** The first names of a list, and the number of all. */
type Sample = { names: readonly string[]; count: number }
const sample = ({ names, count }: Sample) =>
  names.join(', ') + (count > names.length ? ` and ${count - names.length} more` : '')
const sampleZh = ({ names, count }: Sample) =>
  names.join('、') + (count > names.length ? ` 等 ${count} 个` : '')

/** Failures and warnings of a job that resumes another, or reads its outputs. */
export const resume = templates({
  'resume.failed': [
    ({ id, cause }: Args<'id' | 'cause'>) => `Cannot resume ${id}: ${ended(cause)}`,
    ({ id, cause }) => `无法接续 ${id}：${endedZh(cause)}`,
  ],
  'resume.source': [
    ({ id, command, files, isFinal }: Args<'id' | 'command'> & { files: number; isFinal: boolean }) =>
      isFinal
        ? `Resuming ${id}, which ran \`${command}\` and saved ${counted(files, 'file')}.`
        : `Resuming ${id} when it has ended. It runs \`${command}\`, and has saved ${counted(files, 'file')} so far.`,
    ({ id, command, files, isFinal }) =>
      isFinal
        ? `接续 ${id}：该作业运行了 \`${command}\`，保存了 ${files} 个文件。`
        : `将在 ${id} 结束后接续：该作业运行 \`${command}\`，目前已保存 ${files} 个文件。`,
  ],
  'resume.unavailable': [
    'it was deleted, or you may no longer read its outputs',
    '该作业已删除，或你已无权读取其输出',
  ],
  'resume.expired': [
    "its outputs have expired under the cluster's retention rules",
    '其输出已按集群的保留规则过期',
  ],
  'resume.unsaved': [
    ({ id }: Args<'id'>) =>
      `it has unsaved files. Run \`submarine experiment save ${id}\` first, or give them up with \`submarine experiment delete-unsaved ${id}\``,
    ({ id }) =>
      `该作业有未保存的文件。请先运行 \`submarine experiment save ${id}\`，或用 \`submarine experiment delete-unsaved ${id}\` 放弃这些文件`,
  ],
  'resume.lost': ['its outputs were lost with their nodes', '其输出已随节点丢失'],
  'resume.no_outputs': [
    'it has no saved outputs. To start from the beginning, submit the job without `--resume`',
    '该作业没有已保存的输出。如需从头开始，请在提交时去掉 `--resume`',
  ],
  'resume.disk': [
    ({ size, disk }: Args<'size' | 'disk'>) =>
      `its outputs take ${size}, but the disk request is ${disk}. Raise \`--disk\``,
    ({ size, disk }) => `其输出占用 ${size}，但磁盘申请量只有 ${disk}。请提高 \`--disk\``,
  ],
  'resume.empty': [
    (tasks: Sample) =>
      `These tasks start without files, because the earlier job saved none for them: ${sample(tasks)}.`,
    (tasks) => `先前的作业没有为以下任务保存文件，它们启动时没有文件：${sampleZh(tasks)}。`,
  ],
  'resume.incomplete': [
    'Some files of the earlier job were deleted, or may not have been saved. This job starts with the remaining ones.',
    '先前作业的部分文件已被删除，或可能未保存。本作业从其余的文件开始。',
  ],
  'resume.gpus': [
    ({ before, now }: { before: number; now: number }) =>
      `The earlier job had ${counted(before, 'GPU')} per task, and this one has ${now}.`,
    ({ before, now }) => `先前作业的每个任务有 ${before} 块 GPU，本作业有 ${now} 块。`,
  ],
  'resume.hidden': [
    (paths: Sample) => `Mounts hide these outputs of the earlier job: ${sample(paths)}.`,
    (paths) => `挂载遮盖了先前作业的以下输出：${sampleZh(paths)}。`,
  ],
  'resume.outputs_used': [
    (paths: Sample) =>
      `The earlier job's outputs replace these uploaded files: ${sample(paths)}. To use an uploaded file, rename it.`,
    (paths) => `先前作业的输出将取代以下上传的文件：${sampleZh(paths)}。如需使用上传的文件，请将其改名。`,
  ],
  'resume.upload_used': [
    (paths: Sample) =>
      `These uploaded files are used, although the earlier job changed or deleted them: ${sample(paths)}.`,
    (paths) => `先前的作业修改或删除过以下文件，本作业使用上传的版本：${sampleZh(paths)}。`,
  ],
  'resume.foreign_used': [
    (paths: Sample) =>
      `The upload adds these files to the earlier job's checkpoints, and your script may load them: ${sample(paths)}. To leave them out, list them in .submarineignore.`,
    (paths) =>
      `上传的以下文件混入了先前作业的检查点，脚本可能会加载它们：${sampleZh(paths)}。如需排除，请将其写入 .submarineignore。`,
  ],
  'gang.overwritten': [
    (paths: Sample) =>
      `Several ranks wrote different content to ${sample(paths)}. All ranks continue with the latest version.`,
    (paths) => `多个 rank 向 ${sampleZh(paths)} 写入了不同的内容。所有 rank 都从最新的版本继续。`,
  ],
  'input.overwritten': [
    (paths: Sample & Args<'job'>) =>
      `Several ranks of ${paths.job} wrote different content to ${sample(paths)}. The latest version is used.`,
    (paths) => `${paths.job} 的多个 rank 向 ${sampleZh(paths)} 写入了不同的内容。已使用最新的版本。`,
  ],
  'input.unfinished': [
    (tasks: Sample & Args<'job'>) =>
      `Files of ${tasks.job} may be missing or out of date, because these tasks had not succeeded: ${sample(tasks)}.`,
    (tasks) => `${tasks.job} 的文件可能缺失或已过时，因为以下任务尚未成功：${sampleZh(tasks)}。`,
  ],
  'input.trials_lacking': [
    (trials: Sample & Args<'job'>) =>
      `These trials of ${trials.job} have not succeeded, or lack the files: ${sample(trials)}.`,
    (trials) => `${trials.job} 的以下试验尚未成功，或缺少这些文件：${sampleZh(trials)}。`,
  ],
  'input.unsuccessful': [
    ({ job, state }: Args<'job' | 'state'>) =>
      `${job} ${{ Failed: 'has failed', Stopped: 'was stopped' }[state] ?? 'has not finished'}, so its files may be incomplete.`,
    ({ job, state }) =>
      `${job} ${{ Failed: '已失败', Stopped: '已停止' }[state] ?? '尚未结束'}，其文件可能不完整。`,
  ],
  'input.unrenamed': [
    ({ job, temporary, directory }: Args<'job' | 'temporary' | 'directory'>) =>
      `${directory} of ${job} may lack the files in ${temporary}. The nodes share no disk, so one rank on each node must rename that directory.`,
    ({ job, temporary, directory }) =>
      `${job} 的 ${directory} 可能缺少 ${temporary} 中的文件。各节点不共享磁盘，每个节点上都须有一个 rank 重命名该目录。`,
  ],
  'input.source': [
    ({ name, id, command }: Args<'name' | 'id' | 'command'>) =>
      `The input ${name} is ${id}, which ran \`${command}\`. For another job with that name, use its ID.`,
    ({ name, id, command }) =>
      `输入 ${name} 是 ${id}，该作业运行了 \`${command}\`。如需同名的其他作业，请使用其 ID。`,
  ],
  'input.run_again': [
    ({ input }: Args<'input'>) =>
      `The input ${input} may have changed: its job has run again since this one was submitted.`,
    ({ input }) => `输入 ${input} 可能已改变：本作业提交后，其作业又运行过。`,
  ],
  'input.outside_links': [
    (links: Sample) =>
      `These symlinks point outside the saved files, and their targets are not included: ${sample(links)}.`,
    (links) => `以下符号链接指向已保存文件之外，其目标未包含在内：${sampleZh(links)}。`,
  ],
  'hint.read_only_input': [
    ({ id }: Args<'id'>) =>
      `An \`--input\` is read-only. To continue on a writable copy of those outputs, use \`submarine run --resume ${id}\` instead.`,
    ({ id }) =>
      `\`--input\` 是只读的。如需在这些输出的可写副本上继续，请改用 \`submarine run --resume ${id}\`。`,
  ],
})
