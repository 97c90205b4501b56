import { apiKeyOf } from '../../../../contract/tracking/wandb.ts'

export interface Answer {
  readonly status: number
  readonly text: string
}

/** Sends single requests in the form of the wandb client's. The run is `first` in the project `study` of `entity`. */
export function wandbClient(origin: string, token: string | undefined, entity = 'ana') {
  const send = async (method: string, url: string, body?: string, headers = {}): Promise<Answer> => {
    const response = await fetch(new URL(url, `${origin}/wandb/`), {
      method,
      body,
      redirect: 'manual',
      headers: {
        ...(token && { authorization: `Basic ${btoa(`api:${apiKeyOf(token)}`)}` }),
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...headers,
      },
    })
    return { status: response.status, text: await response.text() }
  }
  const query = (text: string, variables = {}) =>
    send('POST', 'graphql', JSON.stringify({ query: text, variables }))
  const mutate = (name: string, input: object, selection = '__typename') =>
    query(`mutation ($input: JSON) { ${name}(input: $input) { ${selection} } }`, { input })
  const names = { entityName: entity, projectName: 'study', runName: 'first' }
  const streamUrl = `files/${entity}/study/first/file_stream`
  return {
    send,
    query,
    mutate,
    names,
    streamUrl,
    init: (more = {}) =>
      mutate(
        'upsertBucket',
        { name: 'first', modelName: 'study', entityName: entity, ...more },
        'bucket { project { entity { name } } }',
      ),
    /** Sends lines of the history, with further `files` and fields. */
    log: (content: readonly string[], offset = 0, files = {}, more = {}) =>
      send(
        'POST',
        streamUrl,
        JSON.stringify({ files: { 'wandb-history.jsonl': { offset, content }, ...files }, ...more }),
      ),
  }
}

/** Returns the first text that an answer has for a field. */
export const valueIn = ({ text }: Answer, field: string): string =>
  new RegExp(`"${field}":"(.*?)"`).exec(text)?.[1] ?? ''

/** Logs an artifact with the file `weights.txt`, and returns its ID. */
export async function logArtifact(
  client: ReturnType<typeof wandbClient>,
  content: string,
  more = {},
): Promise<string> {
  const { mutate, send, names } = client
  const given = {
    ...names,
    artifactTypeName: 'model',
    artifactCollectionName: 'net',
    digest: 'd',
    clientID: content,
  }
  const artifactID = valueIn(await mutate('createArtifact', { ...given, ...more }, 'artifact { id }'), 'id')
  const artifactFiles = [{ artifactID, name: 'weights.txt' }]
  const file = await mutate(
    'createArtifactFiles',
    { artifactFiles },
    'files { edges { node { uploadUrl } } }',
  )
  await send('PUT', valueIn(file, 'uploadUrl'), content)
  const manifest = await mutate(
    'createArtifactManifest',
    { artifactID },
    'artifactManifest { file { uploadUrl } }',
  )
  const contents = { 'weights.txt': { digest: 'A'.repeat(22) + '==', size: content.length } }
  await send('PUT', valueIn(manifest, 'uploadUrl'), JSON.stringify({ contents }))
  await mutate('commitArtifact', { artifactID })
  return artifactID
}
