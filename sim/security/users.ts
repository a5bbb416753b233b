/** The credentials of simulated users. Each password follows from the user's name. */
import { present } from '#foundation/base'
import type { Io } from '#foundation/io'
import { metadataRecord } from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'
import type { ClientSasl } from '#kafka/rpc'
import { readClientSasl, saltPassword, scramCredential, scramMechanism } from '#kafka/security/sasl'

const SHA_256 = present(scramMechanism('SCRAM-SHA-256'), 'SCRAM-SHA-256 is missing')

export const passwordOf = (user: string): string => `canary-of-${user}`

const AS_NODE = `required username=node password=${passwordOf('node')}`
export const scramEntry = `ScramLoginModule ${AS_NODE};`

export function plainEntry(users: readonly string[]): string {
  return `PlainLoginModule ${AS_NODE} ${users.map((it) => `user_${it}=${passwordOf(it)}`).join(' ')};`
}

export function saslOf(
  io: Io,
  mechanism: string,
  user: string,
  password = passwordOf(user),
): ClientSasl {
  const keys: Record<string, string> = {
    'sasl.mechanism': mechanism,
    'sasl.username': user,
    'sasl.password': password,
  }
  return readClientSasl((key) => keys[key], io)
}

/** An element of AlterUserScramCredentials. */
export async function upsertionOf(name: string, iterations = 4096) {
  const user = {
    name,
    mechanism: SHA_256.type,
    salt: Buffer.from(name.padEnd(26, '0')),
    iterations,
  }
  return { ...user, saltedPassword: await saltPassword({}, SHA_256, passwordOf(name), user) }
}

export async function scramRecordOf(name: string, iterations?: number): Promise<MetadataRecord> {
  const user = await upsertionOf(name, iterations)
  return metadataRecord('userScramCredential', scramCredential(SHA_256, user, user.saltedPassword))
}
