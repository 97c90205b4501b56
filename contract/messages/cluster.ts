import { catalog } from './catalog.ts'
import { events } from './events.ts'

/** Creates and renders what a cluster says: events, reasons and warnings. One catalog lets them nest. */
export const { message, render } = catalog({ ...events })
