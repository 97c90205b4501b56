import { eventCodes, eventsKeptDays, resourceEvents } from '../../../contract/api/events.ts'
import { code, page, table } from './markdown.ts'

export const eventsPage = (): string =>
  page(
    'Events',
    'Every state change is recorded as an event, with its time, code, subject, reason and actor. List events with `submarine cluster event list`. A code never changes its meaning, so scripts should match on `code`. The English `message` is rendered from `text` (a key and arguments) when the event is read, and its wording can change.',
    `Events are retained for ${eventsKeptDays} days on which the cluster was running. The [audit log](../admin/audit.md) is retained permanently.`,
    table(
      ['Code', 'Subject', 'Meaning'],
      [
        ...Object.entries(eventCodes).map(([name, { subject, meaning }]) => [code(name), subject, meaning]),
        ...Object.entries(resourceEvents).map(([name, meaning]) => [code(`KIND.${name}`), 'KIND', meaning]),
      ],
    ),
  )
