import { texts } from './language.ts'

export const t = texts({
  create: ['New notebook', '新建笔记本'],
  empty: ['No notebooks', '没有笔记本'],
  hint: [
    'Every notebook that you save in JupyterLab appears here, with its history.',
    '您在 JupyterLab 中保存的每个笔记本都会显示在这里，并保留历史版本。',
  ],
  conflictSaved: [
    (name: string, node: string) =>
      `Session ${name} may lack files that were saved on ${node}. You can restore them without losing newer files.`,
    (name, node) => `会话 ${name} 可能缺少在 ${node} 上保存的文件。您可以恢复这些文件，较新的文件不会丢失。`,
  ],
  conflictAwaited: [
    (name: string, node: string) =>
      `Session ${name} lacks any files that ${node} had not synced when it was lost. You can restore them when that node returns.`,
    (name, node) => `会话 ${name} 缺少 ${node} 失联前尚未同步的文件。该节点恢复后，您可以恢复这些文件。`,
  ],
  showConflict: [
    (volume: string, id: number) => `Show conflict copy ${id} of volume ${volume}`,
    (volume, id) => `查看存储卷 ${volume} 的冲突副本 ${id}`,
  ],
  restoreFiles: ['Restore files', '恢复文件'],
  restoringFiles: [(size: string) => `Restoring: ${size}`, (size) => `正在恢复：${size}`],
  restoredFiles: [
    (restored: number, aside: number, directory: string) =>
      `Files restored: ${restored}. ${aside ? `Older versions are in ${directory}. ` : ''}Delete the conflict copy when you have checked your files.`,
    (restored, aside, directory) =>
      `已恢复 ${restored} 个文件。${aside ? `较旧的版本位于 ${directory}。` : ''}检查文件后，请删除冲突副本。`,
  ],
  filesNotRestored: ['Could not restore the files', '无法恢复文件'],
  deleteEffect: ['The file in your home volume or session stays.', '主目录存储卷或会话中的文件会保留。'],
  file: ['File', '文件'],
  import: ['Import an .ipynb file', '导入 .ipynb 文件'],
  export: ['Export', '导出'],
  cells: ['Cells', '单元格'],
  noCells: ['This notebook has no cells', '此笔记本没有单元格'],
  moreCells: ['Show more cells', '显示更多单元格'],
  output: ['Cell output', '单元格输出'],
  editCells: ['Edit cells', '编辑单元格'],
  cell: [(number: number) => `Cell ${number}`, (number) => `单元格 ${number}`],
  addCode: ['Add code', '添加代码'],
  addText: ['Add text', '添加文本'],
  history: ['History', '历史'],
  sameCells: ['Only outputs or settings changed in this version.', '此版本仅更改了输出或设置。'],
  restore: ['Restore this version', '恢复此版本'],
  notRestored: ['Could not restore the version', '无法恢复该版本'],
  run: ['Run as experiment', '作为实验运行'],
  parameters: ['Parameters', '参数'],
  parametersHint: [
    'One NAME=VALUE on each line. They override the cell with the tag "parameters".',
    '每行一个 NAME=VALUE，将覆盖带有“parameters”标签的单元格。',
  ],

  sessions: ['Sessions', '会话'],
  noSessions: [
    'Start a session to work in JupyterLab or VS Code.',
    '启动会话即可使用 JupyterLab 或 VS Code。',
  ],
  editor: ['Editor', '编辑器'],
  start: ['Start session', '启动会话'],
  open: ['Open', '打开'],
  openInLab: ['Open in JupyterLab', '在 JupyterLab 中打开'],
  needsForward: [
    (id: string) => `To open the session through your tunnel or proxy, run: submarine port-forward ${id}`,
    (id) => `要通过隧道或代理打开会话，请运行：submarine port-forward ${id}`,
  ],
  notOpened: ['Could not open the session', '无法打开会话'],
  openPort: ['Open port', '打开端口'],
  openPortOf: [(name: string) => `Open port of ${name}`, (name: string) => `打开端口：${name}`],
  port: ['Port', '端口'],
  portHint: [
    'The port of a web app in the session. Gradio uses 7860, and Streamlit 8501.',
    '会话中 Web 应用的端口。Gradio 使用 7860，Streamlit 使用 8501。',
  ],
  invite: ['Invite', '邀请'],
  stop: ['Stop', '停止'],
  stopOne: [(name: string) => `Stop ${name}`, (name) => `停止 ${name}`],
  workspaceFiles: ['Workspace files', '工作区文件'],
  stopEffect: [
    'Running cells end. Saved files are retained.',
    '正在运行的单元格将终止。已保存的文件会保留。',
  ],
  stopCodeEffect: [
    (id: string) =>
      `Running cells end. This session has no workspace volume. To download the files that it changed, run: submarine cp ${id}:. DIR`,
    (id) =>
      `正在运行的单元格将终止。此会话没有工作区存储卷。要下载它更改过的文件，请运行：submarine cp ${id}:. DIR`,
  ],
  stopping: ['The session is stopping', '会话正在停止'],
  notStopped: ['Could not stop the session', '无法停止会话'],
  stopsAt: [
    (time: string, gpus: number) => `Idle. ${gpus ? 'Releases its GPU' : 'Stops'} at ${time}.`,
    (time, gpus) => `空闲，将于 ${time} ${gpus ? '释放 GPU' : '停止'}。`,
  ],
  resources: ['Resources', '资源'],
  sizeOf: [
    (cpu: number, memory: string, gpu: number) => `${cpu} CPU, ${memory}${gpu ? `, ${gpu} GPU` : ''}`,
    (cpu, memory, gpu) => `${cpu} 个 CPU，${memory}${gpu ? `，${gpu} 个 GPU` : ''}`,
  ],
  defaultSize: ['Default', '默认'],
  custom: ['Custom', '自定义'],
  reuse: ['Reuse those of the last start', '沿用上次启动的设置'],
  noReuse: ['Use the defaults', '使用默认值'],
  gpus: ['Number of GPUs', 'GPU 数量'],
  image: ['Container image', '容器镜像'],
  volumes: ['Volumes', '存储卷'],
  code: ['Code', '代码'],
  access: ['Access', '访问权限'],
  private: ['Private, with your home volume', '私有，挂载您的主目录存储卷'],
  shared: ['Shared: invited users get a shell in it', '共享：受邀用户可在其中执行命令'],
  emptyFields: ['Settings that you leave empty', '未填写的设置'],
  idleTimeout: ['Idle timeout', '空闲超时'],
  resume: ['Resume', '恢复'],
  startAgain: ['Start', '启动'],
  sizeHint: ["Default: S, or the GPUs' share of a node", '默认：S，或按 GPU 占节点的比例分配'],
  carried: [
    (names: string) => `Also from the last start: ${names}`,
    (names) => `沿用上次启动的设置：${names}`,
  ],
})
