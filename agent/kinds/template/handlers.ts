import type { Handlers } from '../../api/handlers.ts'
import type { TemplateService } from './service.ts'

export const templateHandlers = (templates: TemplateService) =>
  ({
    'templates.builtin': async ({ actor }) => templates.builtin(actor),
  }) satisfies Partial<Handlers>
