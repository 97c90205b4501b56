import prettier from 'eslint-config-prettier'
import globals from 'globals'
import { importX } from 'eslint-plugin-import-x'
import regexp from 'eslint-plugin-regexp'
import svelte from 'eslint-plugin-svelte'
import ts from 'typescript-eslint'

// Import cycles, layers and retired terms are checked by test/lint/.

/** Code that must give the same result on every agent and on every replay. */
const pureCode = [
  'raft/core/**',
  'agent/state/**',
  'agent/kinds/{*/state,index,table}.ts',
  'agent/scheduler/**',
]
/** Tests, and the loop that drives the pure planner. */
const notPure = ['**/*.test.ts', '**/testing/**', 'agent/scheduler/{planner,slices}.ts']

const message = 'Pure code has no clock, randomness, timers or I/O. Pass the value in as an argument.'
const impureGlobals = [
  'console',
  'crypto',
  'fetch',
  'globalThis',
  'performance',
  'process',
  'Promise',
  'queueMicrotask',
  'setImmediate',
  'setInterval',
  'setTimeout',
  'Temporal',
].map((name) => ({ name, message }))
const impureSyntax = [
  'MemberExpression[object.name="Date"][property.name="now"]',
  'NewExpression[callee.name="Date"][arguments.length=0]',
  'CallExpression[callee.name="Date"]',
  ':function[async=true]',
  'ImportExpression',
].map((selector) => ({ selector, message }))
const impureImports = {
  // Of packages and Node's own modules, only the ones named here are allowed.
  patterns: [{ regex: '^(?!\\.|(immutable|zod|node:crypto)$)', allowTypeImports: true, message }],
  paths: [{ name: 'node:crypto', allowImportNames: ['hash', 'createHash'], message }],
}

export default ts.config(
  { ignores: ['**/node_modules/**', '**/dist/**', '**/out/**', 'coverage/**', 'docs/**'] },
  ...ts.configs.recommendedTypeChecked,
  ...svelte.configs.recommended,
  prettier,
  ...svelte.configs.prettier,
  {
    languageOptions: {
      globals: globals.node,
      parserOptions: {
        projectService: {
          allowDefaultProject: ['eslint.config.js', 'playwright.config.ts'],
        },
        tsconfigRootDir: import.meta.dirname,
        extraFileExtensions: ['.svelte'],
      },
    },
    plugins: { 'import-x': importX },
    rules: {
      'import-x/no-default-export': 'error',
      'no-restricted-properties': [
        'error',
        { object: 'Math', property: 'random', message: 'Use node:crypto or a seeded generator.' },
      ],
      '@typescript-eslint/no-explicit-any': 'error',
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_', varsIgnorePattern: '^_' }],
      '@typescript-eslint/restrict-template-expressions': [
        'error',
        { allowNumber: true, allowBoolean: true },
      ],
      '@typescript-eslint/require-await': 'off',
      '@typescript-eslint/consistent-type-imports': 'error',
    },
  },
  {
    files: pureCode,
    ignores: notPure,
    rules: {
      'no-restricted-globals': ['error', ...impureGlobals],
      'no-restricted-syntax': ['error', ...impureSyntax],
      'no-restricted-imports': ['error', impureImports],
    },
  },
  {
    // The agent runs these patterns on the thread that also sends Raft's heartbeats.
    files: ['{agent,contract,raft}/**'],
    ignores: ['**/*.test.ts', '**/testing/**'],
    plugins: { regexp },
    rules: {
      'regexp/no-super-linear-backtracking': ['error', { report: 'potential' }],
      'regexp/no-super-linear-move': ['error', { ignorePartial: false }],
    },
  },
  {
    // Raft counts ticks and needs no dates at all.
    files: ['raft/core/**'],
    ignores: notPure,
    rules: { 'no-restricted-globals': ['error', ...impureGlobals, { name: 'Date', message }] },
  },
  {
    files: ['**/*.svelte', '**/*.svelte.ts'],
    languageOptions: { globals: globals.browser, parserOptions: { parser: ts.parser } },
    rules: {
      'import-x/no-default-export': 'off',
      // Server data is kept raw and replaced whole, so its Maps and Sets need no reactivity of their own.
      'svelte/prefer-svelte-reactivity': 'off',
    },
  },
  {
    files: ['**/*.svelte'],
    // The linter sees the props of generic components as any; svelte-check knows their types and checks them.
    rules: {
      '@typescript-eslint/no-redundant-type-constituents': 'off',
      '@typescript-eslint/no-unsafe-argument': 'off',
      '@typescript-eslint/no-unsafe-assignment': 'off',
      '@typescript-eslint/no-unsafe-call': 'off',
      '@typescript-eslint/no-unsafe-member-access': 'off',
      '@typescript-eslint/no-unsafe-return': 'off',
    },
  },
  {
    // Matchers such as expect.objectContaining are typed any by Vitest itself.
    files: ['**/*.test.ts'],
    rules: { '@typescript-eslint/no-unsafe-assignment': 'off' },
  },
  { files: ['renderer/**'], languageOptions: { globals: globals.browser } },
  {
    files: ['**/*.config.{ts,js}', '**/*.d.ts', 'agent/submitters/**/index.ts'],
    rules: { 'import-x/no-default-export': 'off' },
  },
  {
    files: ['**/*.js', '**/*.mjs', '**/*.cjs'],
    ...ts.configs.disableTypeChecked,
  },
  // The linter rebuilds the API's types for each component, which takes seconds. Only .ci/full pays for that.
  process.env.LINT_FULL
    ? {}
    : {
        files: ['**/*.svelte'],
        ...ts.configs.disableTypeChecked,
        linterOptions: { reportUnusedDisableDirectives: 'off' },
      },
)
