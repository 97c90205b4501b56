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

  userDefault: ['Your default', '您的默认环境'],
  userDefaultHint: ['Used for your experiments that do not specify an image.', '用于您未指定镜像的实验。'],
  clusterDefault: ['Cluster default', '集群默认环境'],
  clusterDefaultHint: [
    'Used for users who have no default. All users can see it, and only admins can change it.',
    '用于未设置默认环境的用户。所有用户可见，仅管理员可以修改。',
  ],
  none: ['None', '无'],
  defaultSaved: ['Saved the default environment', '已保存默认环境'],
  defaultNotSaved: ['Could not save the default environment', '无法保存默认环境'],
  runIn: ['Environment', '环境'],
  imageOrDefault: ['None: use the image below, or the default', '无：使用下方的镜像或默认环境'],
})
