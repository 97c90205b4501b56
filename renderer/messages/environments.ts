import { texts } from './language.ts'

export const t = texts({
  create: ['New environment', '新建环境'],
  empty: ['No environments', '没有环境'],
  hint: [
    'An environment is a named container image that you can share and run experiments in. Every edit adds a version.',
    '环境是一个命名的容器镜像，可以共享并用于运行实验。每次编辑都会生成一个新版本。',
  ],
  deleteEffect: [
    'All versions are deleted. Experiments that were already submitted are not affected.',
    '将删除所有版本。已提交的实验不受影响。',
  ],
  image: ['Container image', '容器镜像'],
  vmImage: ['VM image', '虚拟机镜像'],
  vmImageHint: ['Stored for reference. This cluster does not use it.', '仅作记录，本集群不会使用。'],
})
