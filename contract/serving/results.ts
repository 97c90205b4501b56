// Reads a model's response for display. Users control the server, so every field is checked.
import { z } from 'zod'
import type { ModelInput } from './requests.ts'

export interface ScoredLabel {
  readonly label: string
  readonly score: number | null
  /** In pixels of the input image. */
  readonly box?: Readonly<Record<'xmin' | 'ymin' | 'xmax' | 'ymax', number>> | undefined
  /** The data: URL of a segment's mask. */
  readonly mask?: string | undefined
}

export type ModelResult =
  | { readonly type: 'text'; readonly text: string }
  | { readonly type: 'scores'; readonly rows: readonly ScoredLabel[] }
  | { readonly type: 'vector'; readonly values: readonly number[] }
  | { readonly type: 'image'; readonly url: string }

const text = z.string()
const number = z.number()
const Png = text.startsWith('data:image/png;base64,')
const first = <T>(item: z.ZodType<T>) =>
  z
    .array(item)
    .min(1)
    .transform(([one]) => one as T)

const Text = z.union([
  z.object({ text }).transform((one) => one.text),
  z.object({ choices: first(z.object({ text })) }).transform(({ choices }) => choices.text),
  z
    .object({ choices: first(z.object({ message: z.object({ content: text }) })) })
    .transform(({ choices }) => choices.message.content),
  z
    .object({ predictions: first(z.object({ generated_text: text })) })
    .transform(({ predictions }) => predictions.generated_text),
])

const Box = z.object({ xmin: number, ymin: number, xmax: number, ymax: number })
const Row = z.union([
  z.object({ label: text, score: number.nullable(), box: Box.optional(), mask: Png.optional() }),
  z
    .object({ word: text, entity_group: text, score: number })
    .transform(({ word, entity_group, score }) => ({ label: `${word} (${entity_group})`, score })),
  z
    .object({ sequence: text, score: number })
    .transform(({ sequence, score }) => ({ label: sequence, score })),
])
const Scores = z.object({
  predictions: z.union([
    z.array(Row),
    z.object({ answer: text, score: number }).transform(({ answer, score }) => [{ label: answer, score }]),
    z
      .object({ labels: z.array(text), scores: z.array(number) })
      .transform(({ labels, scores }) => labels.map((label, at) => ({ label, score: scores[at] ?? null }))),
  ]),
})

const Ranking = z.object({ results: z.array(z.object({ index: number, relevance_score: number })) })
const Vector = z.union([
  z.object({ data: first(z.object({ embedding: z.array(number) })) }).transform(({ data }) => data.embedding),
  z.object({ predictions: first(z.array(number)) }).transform(({ predictions }) => predictions),
])
const Depth = z.object({ predictions: z.object({ depth: Png }) })

/** Returns the result of a request that `modelRequest` built, or undefined if the response has an unknown form. */
export function readResult(response: unknown, { documents }: ModelInput): ModelResult | undefined {
  const written = Text.safeParse(response).data
  if (written !== undefined) return { type: 'text', text: written.trim() }
  const rows =
    Scores.safeParse(response).data?.predictions ??
    // llama.cpp does not repeat the documents.
    Ranking.safeParse(response)
      .data?.results.map(({ index, relevance_score }) => ({
        label: documents?.[index] ?? '',
        score: relevance_score,
      }))
      .sort((a, b) => b.score - a.score)
  if (rows) return { type: 'scores', rows }
  const values = Vector.safeParse(response).data
  if (values) return { type: 'vector', values }
  const url = Depth.safeParse(response).data?.predictions.depth
  return url ? { type: 'image', url } : undefined
}

/** Returns the last exception of a Python traceback, without its frames. */
function exceptionIn(traceback: string): string {
  const lastFrame = traceback.split('\n  File "').at(-1) ?? ''
  return /\n(\S.*)/s.exec(lastFrame)?.[1]?.slice(0, 800) ?? ''
}

const Failure = z.union([
  z.object({ error: z.object({ message: text }) }).transform(({ error }) => error.message),
  // MLflow's server has one message for all exceptions of a model.
  z
    .object({ message: text, stack_trace: z.string() })
    .transform(({ message, stack_trace }) => `${message} ${exceptionIn(stack_trace)}`.trim()),
  z.object({ message: text }).transform(({ message }) => message),
])

/** Returns the message in the body of an error of OpenAI's or MLflow's API, or else the body itself. */
export function errorMessageIn(body: string): string {
  try {
    return Failure.parse(JSON.parse(body))
  } catch {
    return body
  }
}
