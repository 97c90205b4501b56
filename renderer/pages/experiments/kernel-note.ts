import { t } from '../../messages/environments.ts'
import { language } from '../../messages/language.ts'

/** Translates the sentence of `versionNotes`, which a spec stores in English. Other notes are returned as they are. */
export function kernelNote(note: string): string {
  const match =
    /^Using (?:Python ([\d.]+))?(?: and )?(?:the packages as of (?:(\d\S+)|(the code's commit)))?\.$/.exec(
      note,
    )
  if (!match || language === 'en') return note
  const [, python, date, commit] = match
  return [python && t.usingPython(python), date && t.usingDate(date), commit && t.usingCommit].join('')
}
