import { texts } from './language.ts'

/** Errors that the console reports itself, without a response from the agent. */
export const t = texts({
  noResponse: ['The agent that serves this console is not responding.', '提供此控制台的 Agent 无响应。'],
  noResponseHint: [
    'Check that the agent is running, or open the console on another node.',
    '请检查 Agent 是否在运行，或打开其他节点上的控制台。',
  ],
  oldAgent: ['The agent is too old for this action.', 'Agent 版本过旧，不支持此操作。'],
  oldAgentHint: [
    'Open the cluster’s own console in a browser, or ask an admin to upgrade the cluster.',
    '请在浏览器中打开集群自带的控制台，或请管理员升级集群。',
  ],
  unavailable: ['The cluster is unavailable.', '集群不可用。'],
  nodesMissing: [
    (names: string) => `Changes and new logins are not possible while ${names} cannot be reached.`,
    (names) => `${names} 不可达，因此无法修改任何内容，也无法重新登录。`,
  ],
  waysOut: [
    (hasOneVoter: boolean) =>
      'Start the missing nodes again, or repair the network. After a permanent loss, an admin can run `submarine cluster recover --from-data DIR` on a surviving node.' +
      (hasOneVoter
        ? ' Next time, run `submarine node promote NODE` before a planned reboot, or add a third machine with `submarine cluster join --tie-breaker HOST`.'
        : ''),
    (hasOneVoter) =>
      '请重新启动缺失的节点，或修复网络。如果节点已永久丢失，管理员可在幸存的节点上运行 `submarine cluster recover --from-data DIR`。' +
      (hasOneVoter
        ? '今后请在计划重启前运行 `submarine node promote NODE`，或用 `submarine cluster join --tie-breaker HOST` 添加第三台机器。'
        : ''),
  ],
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
