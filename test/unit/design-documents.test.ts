// The examples of Apache Submarine's design. test/interop/storage/documents.test.ts runs them.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parseSpecText } from '../../cli/spec/read.ts'
import { parseSpec } from '../../contract/index.ts'

const read = (name: string) =>
  parseSpec(
    parseSpecText(
      readFileSync(new URL(`../interop/storage/documents/${name}`, import.meta.url), 'utf8'),
      name,
    ).input,
  )

test("accepts the example job specs in Apache Submarine's design documents unchanged", () => {
  expect(read('script.yaml')).toMatchObject({ spec: { code: { sync_mode: 's3' }, timeout_seconds: 1800 } })
  expect(read('distributed-tf.yaml')).toMatchObject({
    spec: {
      code: { sync_mode: 'git' },
      roles: { ps: { environment: 'team-default-ml-cpu' }, worker: { resources: { gpu: 2 } } },
    },
  })
})

test('reports the position and the fix of each mistake in a malformed job spec', async () => {
  await expect(async () => read('script-sketch.txt')).rejects.toMatchObject({
    lines: [
      'script-sketch.txt:2:19  remove the final ",": name: "abc"',
      'script-sketch.txt:3:22  remove the final ",": type: "script"',
      expect.stringMatching(/:7:12 .*use 14 spaces$/),
      expect.stringMatching(/:8:19 .*end the line after "parameter: >"/),
      expect.stringMatching(/:11:22 .*res: "mem=20gb, vcore=3, gpu=2"$/),
    ],
  })
})
