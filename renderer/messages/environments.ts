import { texts } from './language.ts'

export const t = texts({
  create: ['New environment', '新建环境'],
  empty: ['No environments', '没有环境'],
  hint: [
    'An environment is a container image with packages on top, which you can share and run in. Every edit adds a version.',
    '环境是容器镜像及其上安装的软件包，可以共享并用于运行实验。每次编辑都会生成一个新版本。',
  ],
  deleteEffect: [
    'All versions are deleted. Experiments that were already submitted are not affected.',
    '将删除所有版本。已提交的实验不受影响。',
  ],
  image: ['Container image', '容器镜像'],
  vmImage: ['VM image', '虚拟机镜像'],
  vmImageHint: ['Stored for reference. This cluster does not use it.', '仅作记录，本集群不会使用。'],

  packages: ['Packages', '软件包'],
  packagesHint: [
    'Paste a requirements.txt, or the output of conda env export.',
    '粘贴 requirements.txt 或 conda env export 的输出。',
  ],
  presets: ['Presets', '预设'],
  cuda: ['Minimum CUDA version', '最低 CUDA 版本'],
  driver: ['Minimum driver version', '最低驱动版本'],
  export: ['Export', '导出'],
  build: ['Build', '构建'],
  notBuilt: ['Could not start the build', '无法启动构建'],
  kernels: ['Built kernels', '已构建的内核'],
  noKernels: [
    'Packages are installed at their first use, and then reused.',
    '软件包会在首次使用时安装，之后重复使用。',
  ],
  lastUsed: ['Last used', '上次使用'],
  settings: ['Environment settings', '环境设置'],
  condaMirror: ['Conda mirror (URL or host directory)', 'Conda 镜像源（URL 或主机目录）'],
  pipIndex: ['Package index (URL or host directory)', '软件包索引（URL 或主机目录）'],
  proxy: ['Proxy for builds', '构建代理'],
  credentials: ['Secret with a netrc file', '包含 netrc 文件的机密'],
  approved: ['Approved images', '已批准的镜像'],
  approvedHint: ['If you list any, members can use only these.', '填写后，成员只能使用这些镜像。'],
  tensorboard: ['Environment that supplies TensorBoard', '提供 TensorBoard 的环境'],
  jupyterlab: ['Environment that supplies JupyterLab', '提供 JupyterLab 的环境'],
  sessionUrl: ['Wildcard URL for sessions', '会话的通配符 URL'],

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
