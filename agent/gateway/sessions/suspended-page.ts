import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Actor } from '../../../contract/index.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { wakeSession } from '../../kinds/notebook/wake.ts'
import type { TaskRow, WorkloadRow } from '../../state/state.ts'
import { isAbandoned, suspensionText } from '../../state/tasks/suspended.ts'
import { pageHeaders } from '../headers.ts'
import { sendPage } from './page.ts'

const escaped = (text: string) => text.replaceAll(/[&<>]/g, (sign) => `&#${sign.charCodeAt(0)};`)

/**
 * Answers a request to a suspended session, or from the buttons of that answer, and returns whether it has. Only the
 * buttons wake the session, because an open tab sends requests all the time.
 */
export async function serveSuspended(
  cluster: Pick<Cluster, 'state' | 'propose'>,
  { actor, row, task }: { actor: Actor; row: WorkloadRow; task: TaskRow | undefined },
  request: IncomingMessage,
  response: ServerResponse,
): Promise<boolean> {
  const [, page, action] = /^([^?]*)\?submarine=(resume|restart)$/.exec(request.url ?? '') ?? []
  if (page && request.method === 'POST') {
    await wakeSession(cluster, actor, row, action === 'restart')
    sendPage(response, 303, 'Redirecting …', ['location', page])
    return true
  }
  if (!task?.suspension || isAbandoned(task)) return false
  const { wanted, phase } = task.suspension
  const language = request.headers['accept-language']?.startsWith('zh') ? 'zh' : 'en'
  const text = (key: 'title' | 'resume' | 'restart') => render(message(`suspend.page_${key}`), language)
  const button = (name: 'resume' | 'restart') =>
    `<button formaction="?submarine=${name}">${text(name)}</button>`
  const buttons = !wanted ? button('resume') : phase === 'suspended' ? button('restart') : ''
  const own = [
    'content-type',
    'text/html; charset=utf-8',
    'cache-control',
    'no-store',
    'submarine-suspended',
    '1',
  ]
  response.writeHead(503, [...pageHeaders, ...own, 'refresh', wanted ? '2' : '30']).end(`<!doctype html>
<html lang="${language}"><meta name="viewport" content="width=device-width"><meta name="color-scheme" content="light dark">
<title>${escaped(row.name)}</title>
<style>body { font: 16px/1.5 system-ui; max-width: 36em; margin: 20vh auto; padding: 1em } button { font: inherit; padding: .5em 1em }</style>
<h2>${text('title')}</h2><p>${escaped(render(suspensionText(task), language))}</p><form method="post">${buttons}</form></html>
`)
  return true
}
