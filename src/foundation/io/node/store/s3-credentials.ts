/** Finds and renews the credentials that sign S3 requests, and removes them from error messages. */
import { readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { loadPackage, textOfFile } from '#foundation/base'
import { ObjectStoreError } from '../../object-store.ts'
import type { S3Settings } from '../../object-store.ts'
import type { Environment } from './s3-address.ts'

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
}

/** Asked before each request, because temporary credentials change. Rejects with ObjectStoreError. */
export type CredentialSource = () => Promise<Credentials>

const SDK = '@aws-sdk/credential-provider-node'
const SDK_TIMEOUT_MS = 30_000
/** Temporary credentials are renewed this long before they expire, as the SDK itself would. */
const RENEW_AHEAD_MS = 5 * 60_000
const MESSAGE_LENGTH_MAX = 400

/** Asks nobody yet. Throws ObjectStoreError INVALID. */
export function credentialSourceOf(
  settings: S3Settings,
  env: Environment,
  load = loadPackage,
): CredentialSource {
  if (settings.credentialsFile) {
    const { credentials, accessKeyId, secretAccessKey, sessionToken } = settings
    if (credentials !== 'aws' && !accessKeyId && !secretAccessKey && !sessionToken) {
      return fileSource(settings.credentialsFile, env['AWS_PROFILE'] || 'default')
    }
    const message = 'found other credentials beside backup.s3.credentials.file; remove one'
    throw new ObjectStoreError('INVALID', message)
  }
  if (settings.credentials === 'aws') {
    if (!settings.accessKeyId && !settings.secretAccessKey) return sdkSource(load)
    throw new ObjectStoreError('INVALID', 'found keys beside backup.s3.credentials=aws; remove one')
  }
  const accessKeyId = settings.accessKeyId || env['AWS_ACCESS_KEY_ID']
  const secretAccessKey = settings.secretAccessKey || env['AWS_SECRET_ACCESS_KEY']
  // The environment's token belongs to the environment's key.
  const sessionToken =
    settings.sessionToken || (settings.accessKeyId ? undefined : env['AWS_SESSION_TOKEN'])
  if (!accessKeyId || !secretAccessKey) {
    throw new ObjectStoreError(
      'INVALID',
      'found no key; set backup.s3.access.key.id and backup.s3.secret.access.key, or ' +
        'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or backup.s3.credentials=aws for a role',
    )
  }
  const credentials = checked({ accessKeyId, secretAccessKey, sessionToken })
  return () => Promise.resolve(credentials)
}

/** While the file is missing or lacks a key, as when it is being replaced, the last keys stay. */
function fileSource(path: string, profile: string): CredentialSource {
  let credentials: Credentials
  try {
    credentials = profileIn(textOfFile(readFileSync(path)), profile)
  } catch (error) {
    const message = `cannot use backup.s3.credentials.file ${path}: ${(error as Error).message}`
    throw new ObjectStoreError('INVALID', message)
  }
  return () =>
    readFile(path)
      .then((bytes) => (credentials = profileIn(textOfFile(bytes), profile)))
      .catch(() => credentials)
}

/**
 * Reads Amazon's shared credentials file: lines of `name = value` below a `[profile]`. As in AWS's SDK
 * for JavaScript (`parseIni` of `@smithy/core`), a `#` or `;` after white space begins a comment,
 * quotes are part of a value, and a name without a value heads the indented lines below it.
 */
function profileIn(text: string, profile: string): Credentials {
  const lines = text.split('\n').map((line) => line.replace(/(?:^|\s)[#;].*/s, '').trimEnd())
  const values = new Map<string, string>()
  let [isInside, isNested] = [false, false]
  for (const line of lines) {
    if (line.trimStart().startsWith('[')) {
      isInside = line.trimStart().startsWith(`[${profile}]`)
      isNested = false
    }
    const [, indent, name, value] = /^(\s*)(\w+)\s*=\s*(.*)$/.exec(line) ?? []
    if (!isInside || name === undefined) continue
    isNested = !value || (isNested && indent !== '')
    // Unlike the SDK, it takes a nested key if there is no other, and names in capitals.
    if (value && !(isNested && values.has(name.toLowerCase())))
      values.set(name.toLowerCase(), value)
  }
  const accessKeyId = values.get('aws_access_key_id')
  const secretAccessKey = values.get('aws_secret_access_key')
  if (accessKeyId && secretAccessKey) {
    return checked({ accessKeyId, secretAccessKey, sessionToken: values.get('aws_session_token') })
  }
  const message = lines.some((line) => line.trim() === `[profile ${profile}]`)
    ? `found [profile ${profile}], but a credentials file needs [${profile}]`
    : `found no aws_access_key_id and aws_secret_access_key below [${profile}]`
  throw new ObjectStoreError('INVALID', message)
}

type SdkProvider = () => Promise<Credentials & { readonly expiration?: Date | undefined }>

/**
 * Remembers and renews the credentials here, with a new provider each time. In some releases of the
 * SDK, a provider whose own renewal fails causes an unhandled rejection, which ends the process
 * (aws/aws-sdk-js-v3#8280).
 */
function sdkSource(load: typeof loadPackage): CredentialSource {
  const newProvider = providerFactory(load)
  let known: { readonly credentials: Credentials; readonly expiresMs: number } | null = null
  let renewal: Promise<Credentials> | null = null
  const renew = async (): Promise<Credentials> => {
    known = await askSdk(newProvider)
    return known.credentials
  }
  return async () => {
    const leftMs = known === null ? 0 : known.expiresMs - Date.now()
    if (known !== null && leftMs > RENEW_AHEAD_MS) return known.credentials
    renewal ??= renew().finally(() => (renewal = null))
    if (known === null || leftMs <= 0) return renewal
    // The old credentials are still valid, and the next request tries again.
    renewal.catch(() => undefined)
    return known.credentials
  }
}

function providerFactory(load: typeof loadPackage): () => SdkProvider {
  try {
    const sdk = load(SDK) as { defaultProvider(): SdkProvider }
    return sdk.defaultProvider.bind(sdk)
  } catch {
    throw new ObjectStoreError(
      'INVALID',
      `backup.s3.credentials=aws needs a package that is missing or does not load; run 'npm install ${SDK}' where highwater is installed`,
    )
  }
}

/** Rejects with ObjectStoreError DENIED. */
async function askSdk(newProvider: () => SdkProvider) {
  const late = Promise.withResolvers<never>()
  const timer = setTimeout(() => late.reject(new Error('no answer')), SDK_TIMEOUT_MS).unref()
  try {
    const found = await Promise.race([newProvider()(), late.promise])
    return { credentials: checked(found), expiresMs: found.expiration?.getTime() ?? Infinity }
  } catch (error) {
    const cause = quotable(error instanceof Error ? error.message : String(error))
    throw new ObjectStoreError('DENIED', `the AWS SDK gave no credentials: ${cause}`)
  } finally {
    clearTimeout(timer)
  }
}

/** Drops the line end that a secret from a file often has. */
function checked(found: Credentials): Credentials {
  const credentials = {
    accessKeyId: found.accessKeyId.trim(),
    secretAccessKey: found.secretAccessKey.trim(),
    sessionToken: found.sessionToken?.trim(),
  }
  // `Headers` would refuse these too, and quote them.
  if (/^[ -~]+$/.test(credentials.accessKeyId + (credentials.sessionToken ?? '')))
    return credentials
  throw new ObjectStoreError(
    'INVALID',
    "the key's id and the session token must be printable ASCII",
  )
}

const ODDITIES: ReadonlyArray<readonly [RegExp, string]> = [
  [/^["'`‘“].*["'`’”]$/s, 'has quotes around it, which count as a part of it'],
  [/\s/, 'contains a space'],
  [/[#;]/, 'contains a # or ;, which in a credentials file begins a comment only after a space'],
]

/**
 * What looks like a slip in credentials that a store has refused, or null. It shows none of their text.
 * They are not refused beforehand, because a store other than Amazon's may allow any character.
 */
export function oddityOf({
  accessKeyId,
  secretAccessKey,
  sessionToken,
}: Credentials): string | null {
  const parts = {
    "the key's id": accessKeyId,
    'the secret': secretAccessKey,
    'the session token': sessionToken ?? '',
  }
  const found = Object.entries(parts).flatMap(([name, value]) => {
    const [, oddity] = ODDITIES.find(([pattern]) => pattern.test(value)) ?? []
    return oddity === undefined ? [] : `${name} ${oddity}`
  })
  return found.length === 0 ? null : found.join(', and ')
}

/** Somebody else's words as one short line, without credentials or what looks like a signature. */
export function quotable(text: string, credentials?: Credentials): string {
  const { secretAccessKey, sessionToken, accessKeyId } = credentials ?? {}
  let rest = text
  for (const secret of [sessionToken, secretAccessKey, accessKeyId]) {
    if (!secret) continue
    rest = rest.replaceAll(secret, '[hidden]').replaceAll(encodeURIComponent(secret), '[hidden]')
  }
  return rest
    .replaceAll(/[a-z\d+/=%]{32,}/gi, '[hidden]')
    .replaceAll(/[\s\p{C}]+/gu, ' ')
    .trim()
    .slice(0, MESSAGE_LENGTH_MAX)
}
