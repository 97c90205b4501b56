import { describe, expect, it } from 'vitest'
import { BlobsDouble } from '../../api/testing/store-double.ts'
import { entriesOf, manifestOf } from '../../store/testing/trees.ts'
import { TreeView } from '../../store/trees/view.ts'
import { detectFormat } from './format.ts'

async function detect(files: Record<string, string>, more: object[] = []) {
  const blobs = new BlobsDouble([])
  const { sha256 } = blobs.add(manifestOf([...entriesOf(files, '', (text) => blobs.add(text)), ...more]))
  return detectFormat(await TreeView.open(blobs, { sha256, holders: [] }))
}

const pointer = 'version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 5\n'
/** Numbered from 0, as in gpt-oss. */
const shards = ['model-00000-of-00001.safetensors', 'model-00001-of-00001.safetensors'] as const
const sharded = {
  'config.json': '{}',
  'model.safetensors.index.json': JSON.stringify({ weight_map: { a: shards[0], b: shards[1] } }),
}
const link = (path: string, target: string) => ({ path, type: 'symlink', target, bytes: 0 })

describe('detectFormat', () => {
  it.each<[Record<string, string>, string, string | null]>([
    [{ MLmodel: 'x', 'model.pkl': 'x' }, 'mlflow', null],
    [{ 'iris/config.pbtxt': 'x', 'iris/1/model.onnx': 'x' }, 'triton', null],
    [{ 'a.gguf': 'GGUF', 'mmproj-a.gguf': 'GGUF larger' }, 'gguf', 'a.gguf'],
    [
      { 'q/a-00001-of-00002.gguf': 'GGUF', 'q/a-00002-of-00002.gguf': 'GGUF larger' },
      'gguf',
      'q/a-00001-of-00002.gguf',
    ],
    [{ 'config.json': '{}', 'model.safetensors': 'x', 'pytorch_model.bin': pointer }, 'transformers', null],
    [{ 'config.json': '{}', 'onnx/model.onnx': 'x', 'onnx/big.onnx': 'xx' }, 'onnx', 'onnx/model.onnx'],
    [{ ...sharded, [shards[0]]: 'x', [shards[1]]: 'x' }, 'transformers', null],
    [{ ...sharded, 'consolidated.safetensors': 'x' }, 'transformers', null],
    [{ 'sha256-6a07': 'GGUF' }, 'gguf', 'sha256-6a07'],
    [{ 'forest.joblib': 'xx', 'scaler.pkl': 'x' }, 'sklearn', 'forest.joblib'],
    [{ 'net.pt': 'PK..net/constants.pkl' }, 'torchscript', 'net.pt'],
    [{ 'net.pt': 'PK..net/data.pkl' }, 'other', 'net.pt'],
    [{ 'net.pt': 'PK..net/data.pkl', 'vocabulary.pkl': 'x' }, 'other', null],
  ])('detects the model format of %j as %s', async (files, format, file) => {
    expect(await detect(files)).toEqual({ format, file })
  })

  it("names the GGUF files in Ollama's store, and in one of its manifests", async () => {
    const layer = (type: string, digit: string) => ({
      mediaType: `application/vnd.ollama.image.${type}`,
      digest: `sha256:${digit.repeat(64)}`,
    })
    const manifest = JSON.stringify({ layers: [layer('template', 'a'), layer('model', 'b')] })
    const blob = `blobs/sha256-${'b'.repeat(64)}`
    await expect(
      detect({ [blob]: 'GGUF', 'manifests/host/library/qwen3/8b': manifest }),
    ).rejects.toMatchObject({
      hint: expect.stringContaining(`${blob} for qwen3:8b`),
    })
    await expect(detect({ '8b': manifest })).rejects.toMatchObject({ hint: expect.stringContaining(blob) })
  })

  it.each<[Record<string, string>, string]>([
    [{}, 'The model is empty.'],
    [{ 'a.onnx': '', README: 'x' }, 'a.onnx is empty.'],
    [{ 'a.gguf': '<html>' }, 'a.gguf is not a GGUF file.'],
    [{ 'a.gguf': pointer }, 'a.gguf is a Git LFS pointer'],
    [{ 'config.json': '{}', 'model.safetensors': pointer }, 'model.safetensors is a Git LFS pointer'],
    [{ 'a-00002-of-00003.gguf': 'GGUF' }, 'a-00001-of-00003.gguf is missing. The model has 3 shards.'],
    [{ ...sharded, [shards[0]]: 'x' }, `${shards[1]} is missing`],
    [
      { 'config.json': '{}', 'model-00001-of-00002.safetensors': 'x' },
      'one of 2 shards, but the model has only 1',
    ],
  ])('rejects a model with the files %j', async (files, error) => {
    await expect(detect(files)).rejects.toThrow(error)
  })

  it("follows symlinks only within a model's directory when detecting its format", async () => {
    expect(await detect({ 'blobs/1': 'GGUF' }, [link('m.gguf', 'blobs/1')])).toMatchObject({ file: 'm.gguf' })
    await expect(detect({}, [link('m.gguf', '../../blobs/1')])).rejects.toMatchObject({
      hint: expect.stringContaining('cp -rL'),
    })
  })

  it("detects a model's format even if it lies next to a directory with very many files", async () => {
    const data = Object.fromEntries(Array.from({ length: 3000 }, (_, n) => [`data/${n}`, 'x']))
    expect(await detect({ ...data, 'model.onnx': 'x' })).toEqual({ format: 'onnx', file: 'model.onnx' })
  })
})
