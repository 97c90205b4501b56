// Reduces the screen and the saved file to what must be the same everywhere.
import type { LabPage } from '../notebooks/lab-page.ts'

interface Output {
  output_type: string
  name?: string
  text?: string
  ename?: string
  evalue?: string
  execution_count?: number
  data?: Record<string, unknown>
}
export interface SavedNotebook {
  metadata: { kernelspec?: object; language_info?: object }
  cells: { cell_type: string; source: string; execution_count?: number; outputs?: Output[] }[]
}

/** Removes temporary paths, addresses and rates, and shortens long texts to their length and end. */
function stable(text = ''): string {
  const same = text
    .replaceAll(/\/tmp\/ipykernel_\d{1,9}\/\d{1,20}/g, 'CELL')
    .replaceAll(/0x[\da-f]{6,16}/g, 'ADDRESS')
    .replaceAll(/\[\d\d:\d\d<[^\]]{1,40}\]/g, '[RATE]')
    .trim()
  return same.length > 2000 ? `${same.length} characters: ${same.slice(-200)}` : same
}

/** Returns the prompt of each cell, and the visible text and kinds of graphics of its outputs. */
export async function screenOf({ notebook }: LabPage): Promise<object[]> {
  const cells = []
  for (const cell of await notebook.locator('.jp-Cell').all()) {
    const outputs = []
    for (const output of await cell.locator('.jp-OutputArea-output:visible, .jp-MarkdownOutput').all()) {
      const graphics = []
      for (const tag of ['img', 'svg', 'canvas', 'table', 'mjx-container'])
        if (await output.locator(`${tag}:visible`).count()) graphics.push(tag)
      outputs.push({ text: stable(await output.innerText()), graphics })
    }
    cells.push({ prompt: await cell.locator('.jp-InputPrompt').first().textContent(), outputs })
  }
  return cells
}

export function fileOf({ metadata, cells }: SavedNotebook): object {
  const outputOf = ({ output_type, name, text, ename, evalue, execution_count, data = {} }: Output) => ({
    output_type,
    name,
    ename,
    evalue,
    execution_count,
    text: stable(text ?? (data['text/plain'] as string | undefined)),
    types: Object.keys(data).sort(),
  })
  return {
    kernel: metadata.kernelspec,
    language: metadata.language_info,
    cells: cells.map(({ cell_type, source, execution_count, outputs = [] }) => ({
      cell_type,
      source,
      execution_count,
      outputs: outputs.map(outputOf),
    })),
  }
}
