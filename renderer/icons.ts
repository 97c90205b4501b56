import { readFileSync } from 'node:fs'
import type { Plugin } from 'vite'
import { z } from 'zod'

const Drawing = z.object({
  size: z.literal(24),
  node: z.array(z.tuple([z.string(), z.record(z.string(), z.string())])),
})

/**
 * Compiles Lucide icons to static markup. Lucide's own component draws them at run time, which took a quarter
 * of the first render. The icons accept only `size`, `strokeWidth` and `aria-label`.
 */
export function plainIcons(): Plugin {
  return {
    name: 'plain-icons',
    enforce: 'pre',
    load(id) {
      if (!/\/@lucide\/svelte\/dist\/icons\/[\w-]+\.svelte$/.test(id)) return undefined
      const data = /const __iconData = (\{.*\});$/m.exec(readFileSync(id, 'utf8'))?.[1]
      if (data === undefined) this.error(`${id} is not as Lucide's icons were: see renderer/icons.ts`)
      return component(Drawing.parse(JSON.parse(data)).node)
    },
  }
}

function component(node: z.output<typeof Drawing>['node']): string {
  const parts = node.map(([tag, attributes]) => {
    const written = Object.entries(attributes).map(([name, value]) => ` ${name}="${value}"`)
    return `<${tag}${written.join('')} />`
  })
  return `<script>
  const { size = 24, strokeWidth = 2, 'aria-label': label } = $props()
</script>
<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 24" fill="none" stroke="currentColor"
  stroke-linecap="round" stroke-linejoin="round" stroke-width={strokeWidth} width={size} height={size}
  role={label && 'img'} aria-label={label} aria-hidden={label ? undefined : 'true'}>${parts.join('')}</svg>`
}
