import { templates } from './catalog.ts'
import type { Args } from './format.ts'

type Note = Args<'name' | 'detail'>
type Restorable = Args<'name' | 'session'>

/** `name` lists the first files, and `detail` is the number of the others. */
const files = ({ name, detail }: Note) => (detail ? `${name} and ${detail} more` : name)
const filesZh = ({ name, detail }: Note) => (detail ? `${name} 以及另外 ${detail} 个文件` : name)
const restoreCommand = ({ name, session }: Restorable) => `submarine exec ${session} -- restore-files ${name}`

/** The notes of a session about the upload that it has applied to its workspace. */
export const workspaces = templates({
  'workspace.conflict': [
    ({ name, detail }: Note) =>
      `${name} changed in both the workspace and the upload. The workspace's version keeps the name, and the uploaded one is ${detail}.`,
    ({ name, detail }) =>
      `${name} 在工作区和上传内容中均有更改。工作区的版本保留原名，上传的版本为 ${detail}。`,
  ],
  'workspace.retained': [
    ({ name }: Note) => `${name} is no longer in the upload, but stays because it changed in the workspace.`,
    ({ name }) => `上传内容中已没有 ${name}，但它在工作区中有更改，因此予以保留。`,
  ],
  'workspace.restored': [
    ({ name }: Note) => `${name} was deleted in the workspace, but is back because it changed in the upload.`,
    ({ name }) => `${name} 已在工作区中删除，但它在上传内容中有更改，因此已恢复。`,
  ],
  'workspace.diverged': [
    ({ name }: Note) =>
      `The branch ${name} changed in both the workspace and the upload. To join them, commit your files, and run \`git merge upload/${name}\` on that branch.`,
    ({ name }) =>
      `分支 ${name} 在工作区和上传内容中均有更改。要合并，请先提交文件，再在该分支上运行 \`git merge upload/${name}\`。`,
  ],
  'workspace.other_branch': [
    ({ name, detail }: Note) =>
      `The workspace stays on ${name}, but its files got the changes of an upload from ${detail}. Check \`git status\` before you commit.`,
    ({ name, detail }) =>
      `工作区仍位于 ${name}，但其文件已应用来自 ${detail} 的上传更改。提交前请检查 \`git status\`。`,
  ],
  'workspace.covered': [
    ({ name, detail }: Note) =>
      `The workspace's own ${name} is at ${detail}, because a mount has taken its place.`,
    ({ name, detail }) => `工作区原有的 ${name} 现位于 ${detail}，因为该位置被挂载占用。`,
  ],
  'workspace.received': [
    ({ name }: Args<'name'>) =>
      `The workspace that was handed over to you is now the ordinary volume ${name}. A session has its files only with \`--volume ${name}:/workspace\`.`,
    ({ name }) =>
      `移交给你的工作区现在是普通存储卷 ${name}。会话需使用 \`--volume ${name}:/workspace\` 才能访问其中的文件。`,
  ],
  'workspace.handed_over': [
    ({ name }: Args<'name'>) =>
      `This session starts without its earlier files, because its workspace was handed over to ${name}.`,
    ({ name }) => `此会话的工作区已移交给 ${name}，因此启动时没有之前的文件。`,
  ],
  'workspace.failed': [
    ({ name, detail }: Note) =>
      `Failed to update ${name}: ${detail}. Fix the cause, and start the session again.`,
    ({ name, detail }) => `无法更新 ${name}：${detail}。请排除原因后重新启动会话。`,
  ],
  'workspace.deleted': [
    (note: Note) => `The upload deleted ${files(note)}.`,
    (note) => `上传已删除 ${filesZh(note)}。`,
  ],
  'workspace.replaced': [
    (note: Note) => `The upload replaced ${files(note)}.`,
    (note) => `上传已替换 ${filesZh(note)}。`,
  ],
  'workspace.will_delete': [
    (note: Note) =>
      `The upload lacks these files, and deletes them unless they changed in the workspace: ${files(note)}.`,
    (note) => `上传内容中没有以下文件；若它们在工作区中未更改，将被删除：${filesZh(note)}。`,
  ],
  'workspace.will_replace': [
    (note: Note) => `The upload replaces these files, unless they changed in the workspace: ${files(note)}.`,
    (note) => `以下文件若在工作区中未更改，将被上传内容替换：${filesZh(note)}。`,
  ],
  'workspace.withdrawn': [
    (note: Note) =>
      `The upload excludes ${files(note)}. No copy stays in the workspace, where invited users could read it.`,
    (note) => `上传已排除 ${filesZh(note)}。工作区中不保留副本，以免受邀用户读取。`,
  ],
  'workspace.restorable': [
    (note: Restorable) =>
      `The old files stay in /code/.submarine/previous for 7 days. To bring them back, run \`${restoreCommand(note)}\` while the session runs.`,
    (note) =>
      `旧文件会在 /code/.submarine/previous 中保留 7 天。如需恢复，请在会话运行时执行 \`${restoreCommand(note)}\`。`,
  ],
  'workspace.more': [
    ({ detail }: Note) => `The session's log lists ${detail} more.`,
    ({ detail }) => `会话日志中还列出了另外 ${detail} 项。`,
  ],
})
