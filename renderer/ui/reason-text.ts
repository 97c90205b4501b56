import type { Reason } from '../../contract/api/reason.ts'
import { shortReason } from '../../contract/messages/waiting.ts'
import { language } from '../messages/language.ts'
import { sentence } from './sentence.ts'

/** Returns a reason for a list. A shortage names only the scarce resource. */
export const reasonText = (reason: Reason): string => shortReason(reason, language) ?? sentence(reason)
