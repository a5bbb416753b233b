/**
 * Compares a call's settings and version with those of the running node. Any value may be a secret,
 * so the address file has only salted PBKDF2 hashes, as the metadata log has of SCRAM passwords.
 */
import manifest from '../../../../package.json' with { type: 'json' }
import { DiskError, nodeDisk, nodeEntropy, nodePbkdf2 } from '../../../io/index.ts'
import type { AddressFile, SettingDigests } from '../../address-file/format.ts'
import { NodeError } from '../errors.ts'
import type { Setup } from '../link.ts'

const ITERATIONS = 4096
const DIGEST_BYTES = 16
/** No key has a blank. */
const FILE = 'the config file'

/** Rejects with NodeError. */
export async function digestsOf(
  { settings, config }: Setup,
  salt = nodeEntropy.randomBytes(DIGEST_BYTES).toString('hex'),
): Promise<SettingDigests> {
  const values = settings.map((text): [string, string] => {
    const at = text.indexOf('=')
    return [text.slice(0, at), text.slice(at + 1).trim()]
  })
  if (config !== undefined) values.push([FILE, readConfig(config)])
  const digests = values.map(async ([name, value]): Promise<[string, string]> => {
    const salted = Buffer.from(salt + name)
    const digest = await nodePbkdf2(value, salted, ITERATIONS, DIGEST_BYTES, 'sha256')
    return [name, digest.toString('hex')]
  })
  return { salt, byName: Object.fromEntries(await Promise.all(digests)) }
}

/** The names of what differs. Rejects with NodeError. */
export async function differences(
  setup: Setup,
  { version, settings }: Pick<AddressFile, 'version' | 'settings'>,
): Promise<string[]> {
  const names = version === manifest.version ? [] : [`the version (here ${manifest.version})`]
  // A node that is not shared does not tell its settings.
  const theirs = settings?.byName ?? {}
  const ours = (await digestsOf(setup, settings?.salt)).byName
  const keys = Object.keys({ ...ours, ...theirs }).filter((key) => ours[key] !== theirs[key])
  return [...names, ...keys.sort()]
}

function readConfig(path: string): string {
  try {
    return nodeDisk.readFile(path).toString('latin1')
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    const { message } = (error.cause ?? error) as Error
    throw new NodeError('INVALID_CONFIG', `Cannot read config ${path}: ${message}`, error)
  }
}
