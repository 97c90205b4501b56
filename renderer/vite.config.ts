import { fileURLToPath } from 'node:url'
import { svelte, vitePreprocess } from '@sveltejs/vite-plugin-svelte'
import { defineConfig } from 'vite'
import { dependencyList } from './dependencies.ts'
import { firstLoad } from './first-load.ts'
import { plainIcons } from './icons.ts'
import { llmsTxt } from './llms-txt.ts'
import { markdownModules } from './markdown-modules.ts'
import { routeTable } from './route-table.ts'

const root = fileURLToPath(new URL('.', import.meta.url))

export default defineConfig({
  root,
  base: '/',
  plugins: [
    // Vite follows the caller's NODE_ENV, which would ship Svelte's debug code and exceed the limit below.
    { name: 'production', apply: 'build', config: () => void (process.env['NODE_ENV'] = 'production') },
    plainIcons(),
    svelte({ configFile: false, preprocess: vitePreprocess() }),
    routeTable(),
    markdownModules(),
    llmsTxt(`${root}../docs`),
    firstLoad(120_000),
    dependencyList(`${root}..`),
  ],
  resolve: { alias: [{ find: /^zod$/, replacement: `${root}zod.ts` }] },
  build: {
    outDir: `${root}dist`,
    emptyOutDir: true,
    target: 'es2023',
    // The content security policy has no data: for fonts, and inline scripts are forbidden.
    assetsInlineLimit: 0,
    // The documentation is one large file that loads on demand. `firstLoad` limits the first page.
    chunkSizeWarningLimit: 1500,
    modulePreload: { polyfill: false },
    // Bundle the first page's code into one file, because each extra request delays it.
    rolldownOptions: {
      // Suppress the plugin timing warnings that appear on slow machines.
      checks: { pluginTimings: false },
      output: {
        codeSplitting: { groups: [{ name: 'first', test: /app\/main\.ts$/ }] },
      },
    },
  },
  server: {
    // During development the page is served by Vite, and the API by an agent.
    proxy: {
      '/api': { target: process.env['SUBMARINE_AGENT'] ?? 'http://127.0.0.1:7460', changeOrigin: true },
      '/demo.json': process.env['SUBMARINE_AGENT'] ?? 'http://127.0.0.1:7460',
    },
  },
})
