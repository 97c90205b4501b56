import type { Plugin } from 'vite'

/** Makes a Markdown file a module that exports its text, and bundles the images that it shows. */
export const markdownModules = (): Plugin => ({
  name: 'markdown-modules',
  transform: {
    filter: { id: /\.md$/ },
    handler: (text) =>
      `export default ${JSON.stringify(text)}`.replaceAll(
        /\]\(([\w./-]+\.(?:png|svg))\)/g,
        '](" + new URL("$1", import.meta.url).pathname + ")',
      ),
  },
})
