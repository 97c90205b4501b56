import { texts } from './language.ts'

export const t = texts({
  handOver: ['Hand over', '移交'],
  handOverWork: ['Hand over work', '移交工作'],
  giver: ['User or deleted user', '用户或已删除的用户'],
  receiver: ['Receiver', '接收者'],
  choose: ['Choose…', '请选择…'],
  automatic: ['Automatic', '自动'],
  newOwner: ['New owner', '新所有者'],
  hint: [
    'IDs, shares and endpoint addresses keep working. Secrets, home volumes and gated models stay.',
    'ID、共享和服务端点地址继续有效。机密、主目录存储卷和受限模型不会移交。',
  ],
  force: [
    'Also hand over resources whose names the receiver already uses',
    '同时移交与接收者已有资源同名的资源',
  ],
  nothing: ['There is nothing to hand over.', '没有可移交的内容。'],
  charged: [
    (size: string, subject: string) => `Adds up to ${size} to the storage of ${subject}.`,
    (size, subject) => `${subject} 的存储用量最多增加 ${size}。`,
  ],
  done: [(receiver: string) => `Handed over to ${receiver}`, (receiver) => `已移交给 ${receiver}`],
  chown: [
    'The new owner can mount the volumes after you run this as root on the file server:',
    '请在文件服务器上以 root 身份运行以下命令，之后新所有者才能挂载存储卷：',
  ],
})
