import { inDesktop } from '../api/desktop.ts'
import { downloads } from '../state/downloads.svelte.ts'

/** Downloads `content` as a file. */
export function save(name: string, content: string | Blob): void {
  const file =
    typeof content === 'string' ? new Blob([content], { type: 'text/plain;charset=utf-8' }) : content
  if (inDesktop()) return void file.bytes().then((bytes) => downloads.start({ name, content: bytes }))
  const link = document.createElement('a')
  link.href = URL.createObjectURL(file)
  link.download = name
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000)
}
