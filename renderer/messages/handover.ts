import { texts } from './language.ts'

export const t = texts({
  handOver: ['Hand over', '移交'],
  handOverWork: ['Hand over work', '移交工作'],
  offer: ['Offer to a new owner', '转让给新所有者'],
  offerHint: [
    'The receiver can see the project and its runs at once, and becomes the owner of this work by accepting it.',
    '接收者可立即查看该项目及其运行，接受后即成为这些内容的所有者。',
  ],
  sendOffer: ['Send offer', '发起转让'],
  offered: [(receiver: string) => `Offered to ${receiver}`, (receiver) => `已向 ${receiver} 发起转让`],
  review: ['Review offer', '查看转让'],
  accept: ['Accept', '接受'],
  decline: ['Decline offer', '拒绝转让'],
  withdraw: ['Withdraw offer', '撤回转让'],
  cancelFailed: ['Cannot cancel the offer', '无法取消转让'],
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
