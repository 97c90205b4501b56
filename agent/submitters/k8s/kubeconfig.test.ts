import { describe, expect, it } from 'vitest'
import { readKubeconfig } from './kubeconfig.ts'

const config = (user: object, cluster: object = {}) =>
  JSON.stringify({
    'current-context': 'lab',
    contexts: [{ name: 'lab', context: { cluster: 'lab', user: 'ana' } }],
    clusters: [{ name: 'lab', cluster: { server: 'https://k8s.lab', ...cluster } }],
    users: [{ name: 'ana', user }],
  })
const exec = (expirationTimestamp: string) => ({
  apiVersion: 'client.authentication.k8s.io/v1',
  command: process.execPath,
  args: [
    '-p',
    'JSON.stringify({ status: { token: `${process.pid}`, expirationTimestamp: process.env.END } })',
  ],
  env: [{ name: 'END', value: expirationTimestamp }],
})

describe('a kubeconfig', () => {
  it.each([
    ['exec', config({ exec: exec('') })],
    ...['tokenFile', 'client-key', 'client-certificate'].map((key) => [
      key,
      config({ [key]: '/etc/shadow' }),
    ]),
    ['certificate-authority', config({}, { 'certificate-authority': '/etc/shadow' })],
  ])(
    "accepts %s in a kubeconfig only if the agent's host is configured to allow it",
    (key = '', source = '') => {
      expect(() => readKubeconfig(source, undefined, false)).toThrow(`"${key}", but this host`)
      expect(readKubeconfig(source, undefined, true).server).toBe('https://k8s.lab')
    },
  )

  it.each([
    ['auth-provider', config({ 'auth-provider': { name: 'gcp' } })],
    ['insecure-skip-tls-verify', config({}, { 'insecure-skip-tls-verify': true })],
    ['https://', config({}, { server: 'http://k8s.lab' })],
    ['link-local', config({}, { server: 'https://169.254.169.254' })],
    [/^The kubeconfig is not a YAML or JSON object.$/, 'token: "confidential'],
  ])('rejects an invalid kubeconfig with an error that matches %s', (message, source) => {
    expect(() => readKubeconfig(source, undefined, true)).toThrow(message)
  })

  it.each([
    ['2999-01-01T00:00:00Z', 1],
    ['2001-01-01T00:00:00Z', 2],
  ])(
    'if a Kubernetes token expires at %s, two requests run the credential plug-in %i time(s)',
    async (end, runs) => {
      const access = readKubeconfig(config({ exec: exec(end) }), 'lab', true)
      const sent = [await access.options(), await access.options()].map(({ headers }) =>
        JSON.stringify(headers),
      )
      expect(new Set(sent).size).toBe(runs)
    },
  )
})
