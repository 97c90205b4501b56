import { expect, test } from 'vitest'
import { hubSourceOf } from './hub.ts'

test.each([
  ['org/name', 'hf://org/name'],
  [' hf://org/name@v1/model.gguf ', 'hf://org/name@v1/model.gguf'],
  ['https://huggingface.co/org/name/', 'hf://org/name'],
  ['https://huggingface.co/gpt2?library=transformers', 'hf://gpt2'],
  ['huggingface.co/org/name/tree/main/onnx', 'hf://org/name@main/onnx'],
  [
    'https://huggingface.co/org/name/resolve/refs%2Fpr%2F3/a.gguf?download=true',
    'hf://org/name@refs/pr/3/a.gguf',
  ],
  ['hf.co/org/name-GGUF:Q4_K_M', 'hf://org/name-GGUF/*Q4_K_M*'],
  ['org/name/', 'hf://org/name'],
  ['org/name-GGUF/name-Q3_K_S.gguf', 'hf://org/name-GGUF/name-Q3_K_S.gguf'],
  ['/data/models/name', undefined],
  ['resnet@champion', undefined],
  ['resnet ', undefined],
  ['https://example.com/org/name', undefined],
  ['example.com/name', undefined],
])('reads %s as the hub source %s', (text, source) => {
  expect(hubSourceOf(text)).toBe(source)
})
