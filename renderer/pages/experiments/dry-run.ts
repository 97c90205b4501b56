import type { Explanation } from '../../../contract/workload/scheduling.ts'
import { t } from '../../messages/editor.ts'
import { sentence } from '../../ui/sentence.ts'
import { paired } from '../../messages/localized.ts'

interface DryRunSummary {
  readonly text: string
  readonly waits: boolean
  /** Warnings for an experiment that can start, such as an image that no node has yet. */
  readonly notes: readonly string[]
}

/** Summarises the result of a dry run. */
export function dryRunSummary(plan: Explanation | null): DryRunSummary {
  if (!plan) return { text: t.startsNow, waits: false, notes: [] }
  if (!plan.placeable) {
    const why = plan.summary ?? plan.reason ?? plan.rules[0]
    return { text: t.wouldQueue(why ? sentence(why) : '…'), waits: true, notes: [] }
  }
  if (plan.cluster) return { text: t.submitsTo(plan.cluster), waits: false, notes: [] }
  const names = new Map(plan.nodes.map(({ node, name }) => [node, name]))
  const nodes = [...new Set(plan.placements.map(({ node }) => names.get(node) ?? node))]
  const text = nodes.length ? t.startsOn(nodes.join(', ')) : t.startsNow
  return { text, waits: false, notes: paired(plan.help, plan.help_texts).map(sentence) }
}
