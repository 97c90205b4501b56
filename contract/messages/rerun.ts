import { templates } from './catalog.ts'
import type { Args } from './format.ts'

/** Warnings about the parts of a rerun that may differ from the earlier job. */
export const rerun = templates({
  'rerun.other_packages': [
    ({ job }: Args<'job'>) =>
      `The image or the list of packages differs from that of ${job}, so the packages may have other versions.`,
    ({ job }) => `镜像或软件包列表与 ${job} 不同，因此软件包的版本可能不同。`,
  ],
  'rerun.apt': [
    ({ job }: Args<'job'>) =>
      `The system packages (--apt) of ${job} are installed again, and may have newer versions.`,
    ({ job }) => `${job} 的系统软件包（--apt）将重新安装，版本可能较新。`,
  ],
  'rerun.external_dataset': [
    ({ dataset }: Args<'dataset'>) =>
      `The files of dataset ${dataset} are not stored in the cluster, and may have changed.`,
    ({ dataset }) => `数据集 ${dataset} 的文件未存储在集群中，可能已发生变化。`,
  ],
})
