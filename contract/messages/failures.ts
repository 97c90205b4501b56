import { templates } from './catalog.ts'
import { type Args, ended } from './format.ts'

/** The cause of a failure, as the task's log shows it, and advice for the common causes. */
export const failures = templates({
  // Every kind of task uses this key. Stored reasons know it by this name.
  'server.last_line': [
    ({ cause, line, hint }: Args<'cause' | 'line'> & { hint?: string | undefined }) =>
      [ended(cause), line && `From its log: ${hint ? ended(line) : line}`, hint && `Hint: ${hint}`]
        .filter(Boolean)
        .join(' '),
    ({ cause, line, hint }) =>
      `${ended(cause, '。')}${line && `日志摘录：${hint ? ended(line, '。') : line}`}${hint ? `提示：${hint}` : ''}`,
  ],
  'hint.package': [
    ({ name }: Args<'name'>) => `Add the package with \`--with ${name}\`, or to the project's dependencies.`,
    ({ name }) => `请用 \`--with ${name}\` 添加该软件包，或将其加入项目的依赖。`,
  ],
  'hint.module': [
    ({ module }: Args<'module'>) =>
      `If the module's package has the same name, add it with \`--with ${module}\`. If the module is your own, check that it was uploaded.`,
    ({ module }) =>
      `如果软件包与该模块同名，请用 \`--with ${module}\` 添加。如果是你自己的模块，请确认它已上传。`,
  ],
  'hint.packages': [
    ({ modules, options, guessed, others }: Args<'modules' | 'options' | 'guessed' | 'others'>) =>
      `These modules are missing: ${modules}. Add \`${options}\`, or list the packages in requirements.txt.` +
      (guessed && ` Check the package names that are only the module's name: ${guessed}.`) +
      (others && ` For ${others}, follow the project's instructions.`),
    ({ modules, options, guessed, others }) =>
      `缺少以下模块：${modules}。请添加 \`${options}\`，或在 requirements.txt 中列出这些软件包。` +
      (guessed && `以下软件包名直接取自模块名，请核对：${guessed}。`) +
      (others && `${others} 请按项目的说明安装。`),
  ],
  'hint.as_of': [
    ({ date }: Args<'date'>) =>
      `The code dates from ${date} and has no lock file. To use the Python and the packages of that day, add \`--as-of ${date}\`.`,
    ({ date }) =>
      `代码写于 ${date}，且没有锁文件。如需使用当天的 Python 和软件包，请添加 \`--as-of ${date}\`。`,
  ],
  'hint.as_of_release': [
    ({ release, date }: Args<'release' | 'date'>) =>
      `This error is common since ${release}. For the packages from before that release, use \`--as-of ${date}\`.`,
    ({ release, date }) =>
      `此错误自 ${release} 起很常见。如需该版本发布前的软件包，请使用 \`--as-of ${date}\`。`,
  ],
  'hint.as_of_undated': [
    'If the code was written for older packages, add `--as-of DATE` with a day on which it worked.',
    '如果代码是为旧版软件包编写的，请添加 `--as-of DATE`，并填写代码还能正常运行的日期。',
  ],
  'hint.as_of_with': [
    ({ date }: Args<'date'>) =>
      `The code dates from ${date}, and the installed packages may be too new. Name its packages with \`--with\`, and add \`--as-of ${date}\`.`,
    ({ date }) =>
      `代码写于 ${date}，已安装的软件包可能过新。请用 \`--with\` 列出所需软件包，并添加 \`--as-of ${date}\`。`,
  ],
  'hint.also_as_of': [
    ({ hint, date }: Args<'hint' | 'date'>) =>
      `${hint} The code dates from ${date}. To use the packages of that day, also add \`--as-of ${date}\`.`,
    ({ hint, date }) => `${hint}代码写于 ${date}。如需使用当天的软件包，请同时添加 \`--as-of ${date}\`。`,
  ],
  'hint.earlier_date': [
    ({ used, date }: Args<'used' | 'date'>) =>
      `If the packages of ${used} are still too new, try an earlier date, such as \`--as-of ${date}\`.`,
    ({ used, date }) => `如果 ${used} 的软件包仍然过新，请尝试更早的日期，例如 \`--as-of ${date}\`。`,
  ],
  'hint.without_conda': [
    ({ file }: Args<'file'>) =>
      `The code also has a ${file}. To use it instead of the conda file, add \`--kernel ${file}\`.`,
    ({ file }) => `代码中还有 ${file}。如需用它代替 conda 文件，请添加 \`--kernel ${file}\`。`,
  ],
  'hint.mirror': [
    ({ command }: Args<'command'>) =>
      `The cluster's offline mirror lacks content. On a computer with internet access, run \`${command}\`.`,
    ({ command }) => `集群的离线镜像源缺少所需内容。请在可联网的电脑上运行 \`${command}\`。`,
  ],
  'hint.mirror_many': [
    "The cluster's offline mirror lacks many packages. The end of the log has the command that adds them.",
    '集群的离线镜像源缺少多个软件包。日志末尾有添加它们的命令。',
  ],
  'hint.own_module': [
    ({ module }: Args<'module'>) =>
      `${module} seems to be a part of your project. Check that it is in the uploaded directory, and that no ignore file excludes it.`,
    ({ module }) => `${module} 似乎是项目自身的模块。请确认它位于上传的目录中，且未被忽略文件排除。`,
  ],
  'hint.skipped_ignored': [
    ({ path, rule, line, whole }: Args<'path' | 'line'> & Record<'rule' | 'whole', string | null>) =>
      `${path} was not uploaded, because ${rule ? `the rule \`${rule}\`` : 'a built-in rule'} excludes it. Add the line \`${line}\` to .submarineignore${whole ? ` (or \`${whole}\` for the whole directory)` : ''}, and submit the code again. For large data, use \`--dataset\`.`,
    ({ path, rule, line, whole }) =>
      `${path} 被${rule ? `规则 \`${rule}\` ` : '内置规则'}排除，因此未上传。请在 .submarineignore 中添加一行 \`${line}\`${whole ? `（整个目录则用 \`${whole}\`）` : ''}，然后重新提交代码。大型数据请使用 \`--dataset\`。`,
  ],
  'hint.skipped_credentials': [
    ({ path }: Args<'path'>) =>
      `${path} was not uploaded, because it may hold credentials. Pass its values with \`--secret\` or \`--env\`, or add the line \`!/${path}\` to .submarineignore.`,
    ({ path }) =>
      `${path} 可能包含凭据，因此未上传。请用 \`--secret\` 或 \`--env\` 传入其中的值，或在 .submarineignore 中添加一行 \`!/${path}\`。`,
  ],
  'hint.skipped_key': [
    ({ path }: Args<'path'>) =>
      `${path} was not uploaded, because it holds a private key or a login. Store the key with \`submarine secret set\`, and pass it with \`--secret\`.`,
    ({ path }) =>
      `${path} 包含私钥或登录信息，因此未上传。请用 \`submarine secret set\` 保存，并用 \`--secret\` 传入。`,
  ],
  'hint.skipped_environment': [
    ({ path }: Args<'path'>) =>
      `${path} was not uploaded, because it belongs to a virtual environment. List your packages in requirements.txt, and call \`python\` without activating anything.`,
    ({ path }) =>
      `${path} 属于虚拟环境，因此未上传。请在 requirements.txt 中列出软件包，并直接调用 \`python\`，无需激活环境。`,
  ],
  'hint.skipped_tool': [
    ({ path }: Args<'path'>) =>
      `${path} is never uploaded, because it holds the packages of your computer. Install packages on the cluster, and move your own files out of that directory.`,
    ({ path }) =>
      `${path} 存放的是你电脑上的软件包，因此不会上传。请在集群上安装软件包，并将自己的文件移出该目录。`,
  ],
  'hint.outside_upload': [
    ({ path }: Args<'path'>) =>
      `${path} is outside the uploaded directory. If it is a part of your project, submit the project's top directory, and name the directory of the command with \`--workdir\`.`,
    ({ path }) =>
      `${path} 位于上传的目录之外。如果它属于你的项目，请提交项目的顶层目录，并用 \`--workdir\` 指定命令所在的目录。`,
  ],
  'hint.drive_letter': [
    'The path has a Windows drive letter, but the task runs on Linux. Put the file in the uploaded directory and use a relative path with `/`, or use `--dataset`.',
    '该路径包含 Windows 盘符，但任务在 Linux 上运行。请将文件放入上传的目录并使用以 `/` 分隔的相对路径，或使用 `--dataset`。',
  ],
  'hint.backslashes': [
    'The path has backslashes, but the task runs on Linux. Separate directories with `/`, which also works on Windows.',
    '该路径包含反斜杠，但任务在 Linux 上运行。请用 `/` 分隔目录，这在 Windows 上同样有效。',
  ],
  'hint.python_path': [
    ({ module, directory }: Args<'module' | 'directory'>) =>
      `Your code has ${module} in ${directory}. To import it from there, add \`--env PYTHONPATH=${directory}\`.`,
    ({ module, directory }) =>
      `代码中的 ${module} 位于 ${directory}。如需从该目录导入，请添加 \`--env PYTHONPATH=${directory}\`。`,
  ],
  'hint.apt': [
    ({ name }: Args<'name'>) => `Add the system library with \`--apt ${name}\`.`,
    ({ name }) => `请用 \`--apt ${name}\` 添加该系统库。`,
  ],
  'hint.library': [
    ({ library }: Args<'library'>) =>
      `Add a system library with \`--apt PACKAGE\`. To find the package, run \`apt-file search ${library}\`.`,
    ({ library }) => `系统库可用 \`--apt PACKAGE\` 添加。运行 \`apt-file search ${library}\` 可查找软件包。`,
  ],
  'hint.shared_memory': [
    "Shared memory (/dev/shm) is full. Its size is half of the task's memory, so raise `--memory`, or use fewer DataLoader workers.",
    '共享内存（/dev/shm）已满，其大小为任务内存的一半。请提高 `--memory`，或减少 DataLoader 工作进程。',
  ],
  'hint.separate_run': [
    'Each node would have trained separately. Use the launcher options in /docs/guide/distributed-training in the console. For a step that is meant for one node, put PET_NNODES=1 before its launcher.',
    '各节点将会各自单独训练。请使用控制台 /docs/guide/distributed-training 中的启动器选项。如果某一步只应在单个节点上运行，请在其启动器前加上 PET_NNODES=1。',
  ],
  'hint.hub_login': [
    'The repository is gated or private, so it needs your Hugging Face token and accepted terms. Run `hf auth login` in a session and add `--home`, or store the token with `submarine secret set hf` and add `--secret HF_TOKEN=hf`.',
    '该仓库受限或为私有，需要你的 Hugging Face 令牌并已接受其条款。请在会话中运行 `hf auth login` 并添加 `--home`，或用 `submarine secret set hf` 保存令牌并添加 `--secret HF_TOKEN=hf`。',
  ],
  'hint.gpu_memory': [
    "The GPU's memory is full. Use a smaller batch or a lower precision, or request a larger GPU with `--gpu-memory`.",
    '显存已满。请减小批次或降低精度，或用 `--gpu-memory` 申请显存更大的 GPU。',
  ],
  'hint.gpu_share': [
    "The task's share of the GPU's memory is full. Raise `--gpu-share`, or use a smaller batch or a lower precision.",
    '任务的显存份额已用完。请提高 `--gpu-share`，或减小批次、降低精度。',
  ],
  'hint.compiler': [
    '`torch.compile` and Triton need a compiler while they run. Add it with `--apt g++`.',
    '`torch.compile` 和 Triton 在运行时需要编译器。请用 `--apt g++` 添加。',
  ],
  'hint.python_headers': [
    "The compiler needs Python's headers. For the system's Python, add them with `--apt python3-dev`.",
    '编译器需要 Python 的头文件。如使用系统自带的 Python，请用 `--apt python3-dev` 添加。',
  ],
  'hint.old_driver': [
    'The package needs a newer NVIDIA driver than the node has. Install a build for an older CUDA version, or ask an admin to update the driver. `submarine node get` shows the driver.',
    '该软件包需要比节点上更新的 NVIDIA 驱动。请安装面向较旧 CUDA 版本的构建，或请管理员升级驱动。可用 `submarine node get` 查看驱动。',
  ],
  'hint.no_gpu': [
    'A task without a GPU has no NVIDIA driver. Request a GPU with `--gpu 1`.',
    '没有 GPU 的任务不带 NVIDIA 驱动。请用 `--gpu 1` 申请 GPU。',
  ],
  'hint.crlf': [
    ({ file }: { file: string | null }) =>
      `${file ?? 'The script'} has Windows line endings (CRLF). Convert them to LF in your editor, or with \`dos2unix\`.`,
    ({ file }) =>
      `${file ? `${file} ` : '脚本'}使用了 Windows 换行符（CRLF）。请在编辑器中或用 \`dos2unix\` 将其转换为 LF。`,
  ],
})
