import { z } from 'zod'
import { line, text } from '../grammar/text.ts'
import { defineKind } from './define.ts'

export const storageTypes = ['s3', 'hdfs', 'azure', 'nfs', 'postgres'] as const
export type StorageType = (typeof storageTypes)[number]

/** An example of the `url` of each type. */
export const storageUrlExamples: Readonly<Record<StorageType, string>> = {
  s3: 'https://s3.lab.example:9000',
  hdfs: 'http://namenode.lab.example:9870',
  azure: 'https://ACCOUNT.blob.core.windows.net',
  nfs: '/mnt/shared',
  postgres: 'postgres://db.lab.example:5432/DATABASE',
}

/** A server that holds data. It has no credentials: each user logs in to it with their own. */
export const storageKind = defineKind({
  kind: 'storage',
  plural: 'storages',
  spec: {
    type: z
      .enum(storageTypes, { error: `expected one of: ${storageTypes.join(', ')}` })
      .describe('Protocol.'),
    url: line(500).describe(
      'The S3, WebHDFS or Azure Blob endpoint, the URL of a PostgreSQL database, or the path at which the nodes mount an NFS share.',
    ),
    region: line(50)
      .regex(/^[\w-]+$/, 'expected a region such as eu-west-1')
      .optional()
      .describe('The S3 region. Default: us-east-1.'),
    buckets: z
      .array(line(63).regex(/^[\w.-]+$/, 'expected the name of a bucket'))
      .max(100)
      .optional()
      .describe('The S3 buckets or Azure containers whose URLs mean this storage. Default: all.'),
    filesystem: line(200)
      .regex(/^hdfs:\/\/[\w.-]+(:\d+)?$/, 'expected a URL such as hdfs://namenode:8020')
      .optional()
      .describe('The default file system of Hadoop clients in tasks. Default: they use WebHDFS.'),
    ca: text(16 * 1024)
      .includes('-----BEGIN CERTIFICATE-----', 'expected a certificate in PEM format')
      .refine((pem) => !pem.includes('PRIVATE KEY'), 'must not contain a private key')
      .optional()
      .describe("The certificate of the server's CA, if the nodes do not trust it already."),
  },
  versioned: false,
  shareLevels: ['read', 'write', 'admin'],
  examples: [
    { type: 's3', url: 'https://s3.lab.example' },
    { type: 'hdfs', url: 'http://namenode.lab.example:9870' },
  ],
})
export type Storage = z.output<typeof storageKind.resource>
export type StorageSpec = z.output<typeof storageKind.spec>

const Value = line(8192).min(1, 'expected at least one character')

/** A user's credentials for a storage. They are stored as JSON in a secret. */
export const StorageCredentials = z
  .strictObject({
    access_key: Value,
    secret_key: Value,
    session_token: Value,
    account_key: Value,
    sas_token: Value,
    user: Value,
    password: Value,
    delegation_token: Value,
  })
  .partial()
  .meta({ id: 'StorageCredentials' })
export type StorageCredentials = z.output<typeof StorageCredentials>
export type CredentialField = keyof StorageCredentials

/** The combinations of credentials that each type accepts. The first is the usual one. */
export const credentialSets: Readonly<Record<StorageType, readonly (readonly CredentialField[])[]>> = {
  s3: [
    ['access_key', 'secret_key'],
    ['access_key', 'secret_key', 'session_token'],
  ],
  hdfs: [['user'], ['delegation_token']],
  azure: [['account_key'], ['sas_token']],
  nfs: [],
  postgres: [['user', 'password']],
}

/** The result of a successful connection test. */
export const StorageCheck = z
  .object({
    secret: z.string().nullable().describe('ID of the secret that was used. null: no credentials.'),
  })
  .meta({ id: 'StorageCheck' })
export type StorageCheck = z.output<typeof StorageCheck>

/** Where the logs and outputs of ended workloads are stored. */
export const OutputLocation = z
  .object({
    url: z.string().nullable().describe("null: on the nodes' disks."),
    storage: z.string().nullable(),
    user: z.string().nullable().describe('The admin whose credentials the agents use.'),
    pending: z.int().describe('Number of logs and output directories that have not been moved yet.'),
  })
  .meta({ id: 'OutputLocation' })
export type OutputLocation = z.output<typeof OutputLocation>

/** Returns the name of the secret in which `submarine storage login` stores credentials for the storage `OWNER/NAME`. */
export const storageSecretName = (id: string): string =>
  `storage.${id.replace('/', '.')}`.slice(0, 63).replace(/(?<![._-])[._-]+$/, '')
