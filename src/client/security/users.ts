/**
 * Lists SCRAM users, and sets and deletes their credentials (KIP-554). A request may change only
 * one credential of a user, so each mechanism takes its own call. The functions throw KafkaError.
 */
import type { Decoded } from '#kafka/codec'
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from '#kafka/protocol'
import { saltPassword, SCRAM_SALT_BYTES, scramMechanism } from '#kafka/security/sasl'
import type { ScramMechanism } from '#kafka/security/sasl'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'

export interface Credential {
  readonly mechanism: ScramMechanism
  readonly iterations: number
}

/** The credentials of all users, by name. */
export async function listUsers(client: ClusterClient): Promise<Map<string, Credential[]>> {
  const answer = await client.send(
    DescribeUserScramCredentialsRequest,
    DescribeUserScramCredentialsResponse,
    { users: null },
  )
  checkError(answer.errorCode, 'list the users', answer.errorMessage)
  return new Map(
    answer.results.map(({ user, credentialInfos }) => [
      user,
      credentialInfos.flatMap(({ mechanism: type, iterations }) => {
        const mechanism = scramMechanism(type)
        return mechanism === undefined ? [] : { mechanism, iterations }
      }),
    ]),
  )
}

/** Sends only the salted password. That is still enough to log in, so it needs TLS too. */
export async function setPassword(
  client: ClusterClient,
  name: string,
  { mechanism, iterations }: Credential,
  password: string,
): Promise<void> {
  const salt = client.io.entropy.randomBytes(SCRAM_SALT_BYTES)
  const saltedPassword = await saltPassword({}, mechanism, password, { salt, iterations })
  await alter(client, `set the ${mechanism.name} password of user '${name}'`, {
    deletions: [],
    upsertions: [{ name, mechanism: mechanism.type, iterations, salt, saltedPassword }],
  })
}

export function deleteCredential(
  client: ClusterClient,
  name: string,
  mechanism: ScramMechanism,
): Promise<void> {
  return alter(client, `delete the ${mechanism.name} password of user '${name}'`, {
    deletions: [{ name, mechanism: mechanism.type }],
    upsertions: [],
  })
}

async function alter(
  client: ClusterClient,
  action: string,
  change: Decoded<typeof AlterUserScramCredentialsRequest>,
): Promise<void> {
  const { results } = await client.send(
    AlterUserScramCredentialsRequest,
    AlterUserScramCredentialsResponse,
    change,
  )
  checkError(results[0]?.errorCode ?? -1, action, results[0]?.errorMessage)
}
