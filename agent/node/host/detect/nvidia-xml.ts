import { XMLParser } from 'fast-xml-parser'
import type { RawProcess } from './reading.ts'

export type Element = Record<string, unknown>

/** Returns the root element of the output of `nvidia-smi -q -x`. Throws on any other output. */
export function parseLog(xml: string): Element {
  const lists = new Set(['gpu', 'mig_device', 'process_info'])
  // Numbers stay texts: "5.10" is a version, and most values carry a unit.
  const parser = new XMLParser({
    parseTagValue: false,
    ignoreAttributes: false,
    attributeNamePrefix: '@',
    isArray: (name) => lists.has(name),
  })
  // Errors about one GPU may surround the document, or cut it short.
  const whole = /<nvidia_smi_log>.*<\/nvidia_smi_log>/s.exec(xml)?.[0] ?? ''
  const log = child(parser.parse(whole) as Element, 'nvidia_smi_log')
  if (!log) throw new Error('unexpected output from nvidia-smi: no nvidia_smi_log element')
  return log
}

export function child(element: Element | undefined, name: string): Element | undefined {
  const found = element?.[name]
  return typeof found === 'object' && found !== null ? (found as Element) : undefined
}

/** Returns the child elements with a name. If there are none, a driver writes `None` or nothing. */
export function children(element: Element | undefined, name: string): Element[] {
  const found = element?.[name]
  return Array.isArray(found) ? found.filter((one): one is Element => typeof one === 'object') : []
}

const nothing =
  /^(|N\/A|\[?N\/A\]?|\[?Not Supported\]?|\[?Insufficient Permissions\]?|\[?Unknown Error\]?|\[?GPU is lost\]?|\[?GPU requires reset\]?|Requested functionality has been deprecated)$/i

/** Returns a text value, or undefined if the device or driver does not provide it. */
export function text(value: unknown): string | undefined {
  if (typeof value !== 'string') return undefined
  const trimmed = value.trim()
  return nothing.test(trimmed) ? undefined : trimmed
}

/** Parses a value such as `42 %`, `25.39 W` or `31 C`. */
export function number(value: unknown): number | null {
  const match = /^(\d+(?:\.\d+)?)\b/.exec(text(value) ?? '')
  return match ? Number(match[1]) : null
}

/** Parses a size such as `81559 MiB` into bytes. */
export function bytes(value: unknown): number | null {
  const mebibytes = number(value)
  return mebibytes === null ? null : Math.round(mebibytes * 1024 ** 2)
}

/** Returns the processes on a device, or on one of its MIG instances. */
export function processesOf(gpu: Element, instance?: string): RawProcess[] {
  const all = children(child(gpu, 'processes'), 'process_info')
  return all.flatMap((process): RawProcess[] => {
    const pid = number(process['pid'])
    if (pid === null || (instance !== undefined && text(process['gpu_instance_id']) !== instance)) return []
    const type = text(process['type']) ?? 'C'
    return [
      {
        pid,
        name: text(process['process_name']) ?? '',
        memory: bytes(process['used_memory']),
        // M+C: by way of NVIDIA's multi-process service.
        kind: type.includes('C') ? 'compute' : 'graphics',
      },
    ]
  })
}
