import { describe, expect, it } from 'vitest'
import { HubSource, parseHubSource } from '../serving/hub.ts'
import { selectFiles } from './selection.ts'

function select(paths: string, pattern = '') {
  const all = paths.split(/\s+/).map((path) => ({ path }))
  const { files, prefix } = selectFiles(all, 'org/repo', pattern)
  return files.map(({ path }) => path.slice(prefix.length)).join(' ')
}

describe('hf:// sources', () => {
  it('parses an hf:// source into repository, revision and file pattern', () => {
    expect(parseHubSource('hf://a/b')).toEqual({ repository: 'a/b', revision: 'main', pattern: '' })
    expect(parseHubSource('hf://gpt2@v1/onnx')).toEqual({
      repository: 'gpt2',
      revision: 'v1',
      pattern: 'onnx',
    })
    expect(parseHubSource('hf://a/b@v1.0/onnx/')).toMatchObject({ revision: 'v1.0', pattern: 'onnx' })
    expect(parseHubSource('hf://a/b@refs/pr/3/*.gguf')).toMatchObject({
      revision: 'refs/pr/3',
      pattern: '*.gguf',
    })
  })

  it.each(['hf://', 'hf://../b', 'hf://a/..', 'hf://a/b@..', 'hf://a/b?x', 'hf://a:1/b', 'http://a/b'])(
    'rejects the invalid Hugging Face model reference %s',
    (source) => expect(HubSource.safeParse(source).success).toBe(false),
  )
})

describe('selectFiles', () => {
  it('downloads only one weight format when a Hugging Face repository has several', () => {
    expect(
      select(`.gitattributes config.json model-1.safetensors model.safetensors.index.json consolidated.safetensors
        pytorch_model.bin pytorch_model.bin.index.json tf_model.h5 onnx/model.onnx original/a.pth a.gguf b.gguf
        2_Dense/pytorch_model.bin tokenizer.model`),
    ).toBe(
      'config.json model-1.safetensors model.safetensors.index.json 2_Dense/pytorch_model.bin tokenizer.model',
    )
    expect(select('config.json pytorch_model.bin flax_model.msgpack')).toBe('config.json pytorch_model.bin')
    expect(select('config.json onnx/model.onnx')).toBe('config.json onnx/model.onnx')
  })

  it('selects one weight format for each component of a Diffusers pipeline', () => {
    const wanted = 'model_index.json unet/config.json unet/a.safetensors unet/a.fp16.safetensors vae/a.bin'
    expect(select(`${wanted} unet/a.bin v1-5.ckpt v1-5.safetensors`)).toBe(wanted)
  })

  it("leaves out a repository's checkpoints, and its weights in other precisions or as pickles", () => {
    const kept = 'config.json model.safetensors 2_Dense/config.json 2_Dense/model.safetensors'
    const copies =
      'model.fp32-00001-of-00002.safetensors model.safetensors.index.fp32.json 2_Dense/pytorch_model.bin'
    expect(select(`${kept} ${copies} checkpoint-9/optimizer.pt`)).toBe(kept)
    const adapter = 'adapter_config.json adapter_model.safetensors'
    expect(select(`${adapter} adapter_model.bin last-checkpoint/optimizer.pt`)).toBe(adapter)
  })

  it('selects files of a Hugging Face repository by name, directory or glob pattern', () => {
    const all = 'config.json model.safetensors onnx/model.onnx onnx/model.onnx_data onnx2/a'
    expect(select(all, 'onnx/model.onnx')).toBe('model.onnx')
    expect(select(all, 'onnx')).toBe('model.onnx model.onnx_data')
    expect(select(all, '*model*x')).toBe('onnx/model.onnx')
    expect(() => select(all, 'onnx*onnx*onnx')).toThrow('No file of org/repo matches')
  })

  it('suggests a quantization that the repository has', () => {
    const hint = "Choose one, for example 'hf://org/repo/m-Q8_0.gguf'."
    expect(() => select("m-f16.gguf m'-Q4_K_M.gguf m-Q8_0.gguf")).toThrow(expect.objectContaining({ hint }))
  })

  it('requires the user to choose one GGUF quantization of a model, then selects all its shards', () => {
    const all = 'm-Q8_0-00001-of-00002.gguf m-Q8_0-00002-of-00002.gguf m-Q4_K_M.gguf mmproj-f16.gguf'
    expect(() => select(all)).toThrow('several GGUF models: m-Q8_0*.gguf, m-Q4_K_M.gguf')
    const shards = 'm-Q8_0-00001-of-00002.gguf m-Q8_0-00002-of-00002.gguf mmproj-f16.gguf'
    expect(select(all, 'm-Q8_0*.gguf')).toBe(shards)
    expect(select(all, 'm-Q8_0-00001-of-00002.gguf')).toBe(shards)
  })

  it.each([
    ['g-Q8_0.gguf', 'mmproj-F16.gguf', 'mmproj-BF16.gguf mmproj-F32.gguf g-UD-Q4_K_XL.gguf'],
    ['Q8_0/g-Q8_0-00001-of-00001.gguf', 'mmproj-BF16.gguf', 'mmproj-F32.gguf'],
    ['ggml-model-Q8_0.gguf', 'mmproj-model-f16.gguf', 'ggml-model-f16.gguf'],
    ['g-7B.Q8_0.gguf', 'g-7B.mmproj-f16.gguf', 'g-7B.mmproj-Q8_0.gguf'],
    ['g-7b-Q8_0.gguf', 'g-7b-mmproj-Q4_0.gguf', 'g-13b-Q4_0.gguf g-13b-mmproj-f16.gguf'],
    ['tuned-Q8_0.gguf', 'mmproj/mmproj-base-f16.gguf', 'other/mmproj-f16.gguf'],
  ])('selects %s with the projector %s', (model, projector, others) => {
    for (const pattern of [model, '*Q8_0*'])
      expect(select(`${others} ${projector} ${model}`, pattern)).toBe(`${model} ${projector}`)
  })

  it('matches a file pattern with many wildcards quickly', () => {
    expect(() => select('a'.repeat(1000), `${'*a'.repeat(200)}*b`)).toThrow('No file')
  })
})
