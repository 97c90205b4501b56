import { texts } from './language.ts'

/** Errors that the console reports itself, without a response from the agent. */
export const t = texts({
  noResponse: ['The agent that serves this console is not responding.', '提供此控制台的 Agent 无响应。'],
  noResponseHint: [
    'Check that the agent is running, or open the console on another node.',
    '请检查 Agent 是否在运行，或打开其他节点上的控制台。',
  ],
  unavailable: ['The cluster is unavailable.', '集群不可用。'],
  unavailableHint: [
    'Try again. If the problem persists, contact a cluster admin.',
    '请重试；如果持续出现，请联系集群管理员。',
  ],
  uploadInterrupted: [
    'The connection to the agent was lost during the upload.',
    '上传期间与 Agent 的连接中断。',
  ],
  uploadInterruptedHint: [
    'Check that the agent is running and has free disk space, then upload the file again.',
    '请检查 Agent 是否在运行、磁盘空间是否充足，然后重新上传。',
  ],
  uploadCancelled: ['Upload cancelled.', '上传已取消。'],
  unexpectedHint: [
    'Reload the page. If the error persists, report it and include this message.',
    '请刷新页面。如果问题仍然存在，请附上此消息反馈。',
  ],
})
