import { texts } from './language.ts'

export const t = texts({
  inBrowser: [
    'A browser cannot test ports. Run `submarine doctor` on this computer.',
    '浏览器无法测试端口。请在本机运行 `submarine doctor`。',
  ],
  intro: [
    'Checks every node with small test jobs. Running work is not disturbed.',
    '用小型测试作业检查每个节点，不会影响正在运行的任务。',
  ],
  pytorch: ['Test PyTorch on and between the free GPUs', '在空闲 GPU 上及 GPU 之间测试 PyTorch'],
  image: ['PyTorch image', 'PyTorch 镜像'],
  verifyData: ['Also read and repair all stored data', '同时读取并修复所有存储的数据'],
  imageHint: [
    'Without an image, PyTorch is installed as for a job. That downloads several GB.',
    '未指定镜像时，会像作业一样安装 PyTorch，需要下载数 GB。',
  ],
  run: ['Run checks', '运行检查'],
  stop: ['Stop', '停止'],
  report: ['Save report', '保存报告'],
  incomplete: ['The checks did not finish.', '检查未完成。'],
  counts: [
    (passed: number, failed: number, skipped: number, warnings: number) =>
      `${passed} passed, ${failed} failed, ${skipped} skipped${warnings ? `, ${warnings} with a warning` : ''}`,
    (passed, failed, skipped, warnings) =>
      `${passed} 项通过，${failed} 项失败，${skipped} 项跳过${warnings ? `，${warnings} 项警告` : ''}`,
  ],
  wholeCluster: ['Cluster', '集群'],
  fix: ['Fix:', '修复方法：'],
  passed: ['Passed', '通过'],
  warning: ['Warning', '警告'],
  failed: ['Failed', '失败'],
  skipped: ['Skipped', '已跳过'],
})

export const checkNames = texts({
  cluster: ['Cluster', '集群'],
  agent: ['Agent', 'Agent'],
  clock: ['Clock', '时钟'],
  disk: ['Disk', '磁盘'],
  certificate: ['Certificate', '证书'],
  mount: ['Mount', '挂载'],
  ports: ['Ports', '端口'],
  computer: ['This computer', '本机'],
  packages: ['Package installers', '软件包安装工具'],
  docker: ['Docker', 'Docker'],
  network: ['Network rules', '网络规则'],
  container: ['Container', '容器'],
  limits: ['Limits', '资源限制'],
  gpu: ['GPU', 'GPU'],
  cuda: ['CUDA', 'CUDA'],
  suspend: ['Suspension', '挂起'],
  pytorch: ['PyTorch', 'PyTorch'],
  'all-reduce': ['All-reduce', 'All-reduce'],
  data: ['Stored data', '存储的数据'],
})
