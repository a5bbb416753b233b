/**
 * Derives the salted password and the cryptographic keys of SCRAM (RFC 5802, section 3). Passwords
 * are plain UTF-8 without SASLprep, as in all Kafka clients.
 */
import { createHash, createHmac, pbkdf2Sync } from 'node:crypto'
import type { Io } from '#foundation/io'
import type { ScramCredential } from '#kafka/metadata'

/** `type` is the mechanism's number in requests and metadata records. */
export const SCRAM_MECHANISMS = [
  { name: 'SCRAM-SHA-256', type: 1, digest: 'sha256', keyBytes: 32 },
  { name: 'SCRAM-SHA-512', type: 2, digest: 'sha512', keyBytes: 64 },
] as const
export type ScramMechanism = (typeof SCRAM_MECHANISMS)[number]

/** Apache Kafka's limits. The minimum is also the default. */
export const SCRAM_ITERATIONS_MIN = 4096
export const SCRAM_ITERATIONS_MAX = 16_384
/** The size of the salts that Highwater's commands create. */
export const SCRAM_SALT_BYTES = 24
/** The first metadata.version with SCRAM records: 3.5-IV2. */
export const SCRAM_SINCE = 11

export function scramMechanism(nameOrType: string | number): ScramMechanism | undefined {
  return SCRAM_MECHANISMS.find(({ name, type }) => name === nameOrType || type === nameOrType)
}

export function allowsIterations(count: number): boolean {
  return Number.isInteger(count) && count >= SCRAM_ITERATIONS_MIN && count <= SCRAM_ITERATIONS_MAX
}

/** Computes SaltedPassword. This takes milliseconds, so it uses the thread pool if there is one. */
export async function saltPassword(
  { pbkdf2 }: Pick<Io, 'pbkdf2'>,
  { digest, keyBytes }: ScramMechanism,
  password: string,
  { salt, iterations }: Pick<ScramCredential, 'salt' | 'iterations'>,
): Promise<Buffer> {
  return (pbkdf2 ?? pbkdf2Sync)(password, salt, iterations, keyBytes, digest)
}

export interface ScramKeys {
  readonly clientKey: Buffer
  readonly storedKey: Buffer
  readonly serverKey: Buffer
}

export function scramKeys(mechanism: ScramMechanism, saltedPassword: Buffer): ScramKeys {
  const clientKey = sign(mechanism, saltedPassword, 'Client Key')
  const serverKey = sign(mechanism, saltedPassword, 'Server Key')
  return { clientKey, storedKey: storedKeyOf(mechanism, clientKey), serverKey }
}

/** What the cluster stores for a user. It is enough to check a login, but not to log in. */
export function scramCredential(
  mechanism: ScramMechanism,
  { name, salt, iterations }: Pick<ScramCredential, 'name' | 'salt' | 'iterations'>,
  saltedPassword: Buffer,
): ScramCredential {
  const { storedKey, serverKey } = scramKeys(mechanism, saltedPassword)
  return { name, mechanism: mechanism.type, salt, storedKey, serverKey, iterations }
}

export function storedKeyOf({ digest }: ScramMechanism, clientKey: Buffer): Buffer {
  return createHash(digest).update(clientKey).digest()
}

export function sign({ digest }: ScramMechanism, key: Buffer, text: string): Buffer {
  return createHmac(digest, key).update(text).digest()
}

/** The result has the length of `a`. */
export function xor(a: Buffer, b: Buffer): Buffer {
  return Buffer.from(a.map((byte, index) => byte ^ (b[index] ?? 0)))
}
