import type { Attachment } from 'svelte/attachments'
import type { MediaRequest } from '../../../contract/tracking/media.ts'
import type { Api } from '../../api/client.ts'
import { poll, Reading } from '../../ui/read.svelte.ts'

/**
 * Loads entries while the element with the attachment `watch` is on the screen or near it. Call it while a component
 * initializes.
 */
export function followMedia(api: Api, wanted: () => MediaRequest, pollMs: () => number) {
  const request = $derived(JSON.stringify(wanted()))
  const interval = $derived(pollMs())
  const reading = new Reading(async () => {
    const body = wanted()
    return body.runs.length ? (await api.call('runs.media', { body })).items : []
  })
  let isNear = $state(false)
  $effect(() => {
    void request
    if (!isNear) return
    let stop: (() => void) | undefined
    const ms = interval
    // A dragged slider passes many steps, which need not be loaded.
    const timer = setTimeout(() => (stop = poll(reading, ms)), 30)
    return () => (clearTimeout(timer), stop?.())
  })
  const watch: Attachment = (element) => {
    const options = { root: element.closest('main'), rootMargin: '300px' }
    const observer = new IntersectionObserver((all) => (isNear = !!all.at(-1)?.isIntersecting), options)
    observer.observe(element)
    return () => observer.disconnect()
  }
  return { reading, watch }
}
