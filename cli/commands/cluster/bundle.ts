import { createPublicKey, type KeyObject, verify } from 'node:crypto'
import type { Command } from 'commander'
import { Exit, exitCode, UsageError } from '../../failure.ts'
import { readInputFile } from '../../input-file.ts'
import type { Tool } from '../../tool.ts'

export function bundleVerbs(parent: Command, tool: Tool): void {
  parent
    .command('bundle')
    .description('Verify agent packages')
    .command('verify')
    .argument('<file>', 'Package file')
    .description('Verify the signature of an agent package')
    .requiredOption('--key <file>', 'Public key of the signer (Ed25519, PEM), from a source that you trust')
    .option('--signature <file>', 'Signature file (default: FILE.sig)')
    .action(async (file: string, options: { key: string; signature?: string }) => {
      const key = publicKey(await readInputFile(tool.terminal, options.key), options.key)
      const signature = await readInputFile(tool.terminal, options.signature ?? `${file}.sig`)
      const signed = verify(
        null,
        await readInputFile(tool.terminal, file),
        key,
        Buffer.from(signature.toString(), 'base64'),
      )
      if (!signed)
        throw new Exit(
          exitCode.failure,
          `error: Signature verification failed: ${file} is modified, incomplete, or signed with another key.\n` +
            'hint: Do not install it. Download the package and its signature again.\n',
        )
      tool.terminal.out(`${file}: signature verified with ${options.key}\n`)
    })
}

/** Parses the PEM file with this name. Throws UsageError unless it holds an Ed25519 key. */
export function publicKey(pem: Buffer, name: string): KeyObject {
  try {
    const key = createPublicKey(pem)
    if (key.asymmetricKeyType === 'ed25519') return key
  } catch {
    // An unreadable key gets the same error as a key of another type.
  }
  throw new UsageError(
    `${name} is not an Ed25519 public key.`,
    'Use a PEM file that starts with -----BEGIN PUBLIC KEY-----.',
  )
}
