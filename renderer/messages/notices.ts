import { texts } from './language.ts'

export const t = texts({
  notices: ['Notifications', '通知'],
  unseen: [(count: number) => `Notifications, ${count} new`, (count) => `通知，${count} 条新消息`],
  recent: ['Recent', '最近'],
  none: [
    'No notifications. Console messages and your finished experiments are listed here until you log out.',
    '暂无通知。控制台消息和您已结束的实验会显示在这里，直到您退出登录。',
  ],
})
