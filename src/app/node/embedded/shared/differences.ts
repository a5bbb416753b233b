/**
 * Compares the settings and the version of a `startNode` call with those of the running shared
 * node. The address file contains only salted PBKDF2 hashes of them. Secrets get a slow hash, to
 * make brute-force guessing slow.
 */
import manifest from '../../../../../package.json' with { type: 'json' }
import { DiskError, nodeDisk, nodeEntropy, nodePbkdf2 } from '#foundation/io'
import type { AddressFile, SettingDigests } from '../../address-file/format.ts'
import { NodeError } from '../errors.ts'
import type { Setup } from '../link.ts'

const ITERATIONS = 4096
/** Each start and takeover waits for them, about a tenth of a second. */
const SECRET_ITERATIONS = 100_000
/** Finds a secret's key, or a URL with a login. A guest does not load the keys' definitions. */
const SECRET = /password|secret|jaas|token|credential|certificate|key\b|user\.info|:\/\/\S*@/i
const DIGEST_BYTES = 16
/** No key has a blank. */
const FILE = 'the config file'

/** Saves the host from hashing its own settings twice. */
const madeFrom = new WeakMap<SettingDigests, Setup>()

/** Rejects with NodeError. */
export async function digestsOf(
  setup: Setup,
  { salt, secretIterations = ITERATIONS }: Omit<SettingDigests, 'byName'> = {
    salt: nodeEntropy.randomBytes(DIGEST_BYTES).toString('hex'),
    secretIterations: SECRET_ITERATIONS,
  },
): Promise<SettingDigests> {
  const { settings, config } = setup
  const values = settings.map((text): [string, string] => {
    const at = text.indexOf('=')
    return [text.slice(0, at), text.slice(at + 1).trim()]
  })
  if (config !== undefined) values.push([FILE, readConfig(config)])
  const digests = values.map(async ([name, value]): Promise<[string, string]> => {
    const salted = Buffer.from(salt + name)
    const iterations = SECRET.test(`${name}=${value}`) ? secretIterations : ITERATIONS
    const digest = await nodePbkdf2(value, salted, iterations, DIGEST_BYTES, 'sha256')
    return [name, digest.toString('hex')]
  })
  const made = { salt, secretIterations, byName: Object.fromEntries(await Promise.all(digests)) }
  madeFrom.set(made, setup)
  return made
}

/** The names of what differs. Rejects with NodeError. */
export async function differences(
  setup: Setup,
  { version, settings }: Pick<AddressFile, 'version' | 'settings'>,
): Promise<string[]> {
  const names = version === manifest.version ? [] : [`the version (here ${manifest.version})`]
  if (settings !== null && madeFrom.get(settings) === setup) return names
  // A node that is not shared does not tell its settings.
  const theirs = settings?.byName ?? {}
  const ours = (await digestsOf(setup, settings ?? { salt: '' })).byName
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
