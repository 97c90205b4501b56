import { autocompletion, type CompletionContext, type CompletionResult } from '@codemirror/autocomplete'
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands'
import { yaml } from '@codemirror/lang-yaml'
import { HighlightStyle, indentOnInput, syntaxHighlighting } from '@codemirror/language'
import { type Diagnostic, forceLinting, lintGutter, linter } from '@codemirror/lint'
import { Annotation, EditorState } from '@codemirror/state'
import { drawSelection, EditorView, hoverTooltip, keymap, lineNumbers } from '@codemirror/view'
import { tags } from '@lezer/highlight'
import { describe, fieldsAt, type Help, pathAt, valuesAt } from './schema.ts'

export interface EditorOptions {
  readonly text: string
  readonly label: string
  readonly change: (text: string) => void
  readonly faults: () => readonly { from: number; to: number; message: string }[]
  readonly help: () => Help | undefined
}

export interface Editor {
  /** Replaces the text, preserving the cursor position where possible. */
  readonly set: (text: string) => void
  /** Refreshes the error markers. */
  readonly mark: () => void
  readonly close: () => void
}

/** Marks programmatic changes, which must not be reported as user edits. */
const fromOutside = Annotation.define<boolean>()

export function openEditor(place: HTMLElement, options: EditorOptions): Editor {
  const view = new EditorView({
    parent: place,
    state: EditorState.create({ doc: options.text, extensions: extensionsOf(options) }),
  })
  return {
    set: (text) => {
      const old = view.state.doc.toString()
      if (old === text) return
      // Replace only the changed range, to preserve the cursor and the scroll position.
      let from = 0
      while (from < old.length && old[from] === text[from]) from++
      let end = 0
      while (end < Math.min(old.length, text.length) - from && old.at(-1 - end) === text.at(-1 - end)) end++
      const changes = { from, to: old.length - end, insert: text.slice(from, text.length - end) }
      view.dispatch({ changes, annotations: fromOutside.of(true) })
    },
    mark: () => forceLinting(view),
    close: () => view.destroy(),
  }
}

function extensionsOf({ label, change, faults, help }: EditorOptions) {
  return [
    lineNumbers(),
    history(),
    drawSelection(),
    indentOnInput(),
    yaml(),
    syntaxHighlighting(colours),
    EditorView.lineWrapping,
    EditorView.contentAttributes.of({ 'aria-label': label, spellcheck: 'false' }),
    EditorState.tabSize.of(2),
    // Tab leads out of the editor, as out of any field.
    keymap.of([...defaultKeymap, ...historyKeymap]),
    linter((view) => diagnostics(faults(), view.state.doc.length), { delay: 100 }),
    lintGutter(),
    autocompletion({ override: [(context) => complete(context, help())], icons: false }),
    hoverTooltip((view, at) => explain(view, at, help())),
    theme,
    EditorView.updateListener.of(({ docChanged, state, transactions }) => {
      if (docChanged && !transactions.some((one) => one.annotation(fromOutside))) change(state.doc.toString())
    }),
  ]
}

const diagnostics = (faults: ReturnType<EditorOptions['faults']>, length: number): Diagnostic[] =>
  faults.map(({ from, to, message }) => ({
    from: Math.min(from, length),
    to: Math.min(to, length),
    severity: 'error',
    message,
  }))

function placeOf(state: EditorState, at: number): string[] {
  const line = state.doc.lineAt(at)
  return pathAt(state.doc.sliceString(0, line.to).split('\n'), line.number - 1)
}

function complete(
  { state, pos, explicit }: CompletionContext,
  help: Help | undefined,
): CompletionResult | null {
  if (!help) return null
  const line = state.doc.lineAt(pos)
  const typed = line.text.slice(0, pos - line.from)
  const path = placeOf(state, pos)
  const value = /^\s*([\w.]+):\s+(\S*)$/.exec(typed)
  if (value) {
    const options = valuesAt(help, [...path, value[1] ?? '']).map((label) => ({ label }))
    return { from: pos - (value[2]?.length ?? 0), options }
  }
  const key = /^\s*(?:- )?([\w.]*)$/.exec(typed)?.[1]
  if (key === undefined || (!key && !explicit)) return null
  const options = fieldsAt(help, path).map(([label, { description }]) => ({
    label,
    apply: `${label}: `,
    ...(description ? { info: description } : {}),
  }))
  return { from: pos - key.length, options, validFor: /^[\w.]*$/ }
}

function explain(view: EditorView, at: number, help: Help | undefined) {
  const line = view.state.doc.lineAt(at)
  const [, before = '', key] = /^(\s*(?:- )?)([\w.]+):/.exec(line.text) ?? []
  const from = line.from + before.length
  if (!help || key === undefined || at < from || at > from + key.length) return null
  const text = describe(help, [...placeOf(view.state, at), key])
  if (!text) return null
  const dom = Object.assign(document.createElement('div'), { className: 'cm-help', textContent: text })
  return { pos: from, end: from + key.length, above: true, create: () => ({ dom }) }
}

const colours = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.propertyName)], color: 'var(--accent)' },
  { tag: [tags.string, tags.special(tags.string)], color: 'var(--text)' },
  { tag: [tags.number, tags.bool, tags.null], color: 'var(--good)' },
  { tag: tags.comment, color: 'var(--text-3)', fontStyle: 'italic' },
])

const theme = EditorView.theme({
  '&': {
    backgroundColor: 'var(--sunken)',
    color: 'var(--text)',
    fontSize: '0.78125rem',
    borderRadius: 'var(--radius-s)',
  },
  '&.cm-focused': {
    outlineWidth: '2px',
    outlineStyle: 'solid',
    outlineColor: 'var(--accent)',
    outlineOffset: '-1px',
  },
  '.cm-scroller': { fontFamily: 'var(--mono)', lineHeight: '1.6' },
  '.cm-content': { padding: '0.6rem 0', caretColor: 'var(--text)' },
  '.cm-cursor': { borderLeftColor: 'var(--text)' },
  '.cm-gutters': { backgroundColor: 'transparent', color: 'var(--text-3)', border: '0' },
  '&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground, .cm-selectionBackground': {
    backgroundColor: 'var(--accent-soft)',
  },
  '.cm-tooltip': {
    backgroundColor: 'var(--surface)',
    color: 'var(--text)',
    borderWidth: '1px',
    borderStyle: 'solid',
    borderColor: 'var(--line-strong)',
    borderRadius: 'var(--radius-s)',
    boxShadow: 'var(--shadow-float)',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul > li[aria-selected]': {
    backgroundColor: 'var(--accent-fill)',
    color: 'var(--on-accent)',
  },
  '.cm-help, .cm-completionInfo, .cm-diagnostic': {
    padding: '0.4rem 0.6rem',
    maxWidth: '24rem',
    fontFamily: 'var(--font)',
  },
})
