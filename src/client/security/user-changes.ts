/** Creates and changes a user with all its credentials. The functions throw KafkaError and ArgumentError. */
import type { Entropy } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { formatAcl } from '#kafka/security/acls'
import type { Acl } from '#kafka/security/acls'
import { SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS } from '#kafka/security/sasl'
import type { ScramMechanism } from '#kafka/security/sasl'
import type { ClusterClient } from '../cluster-client.ts'
import { ArgumentError, checkError, KafkaError } from '../errors.ts'
import { createAcls } from './acls.ts'
import { listUsers, setPassword } from './users.ts'
import type { Credential } from './users.ts'

export interface CredentialChoice {
  /** Default: both for a new user, else those that it has. */
  readonly mechanism?: ScramMechanism
  /** Default: as before, or the least that SCRAM allows. */
  readonly iterations?: number
}

export const NO_USER = 'there is no such SCRAM user'
const GENERATED_BYTES = 24

export function generatePassword(entropy: Entropy): string {
  return entropy.randomBytes(GENERATED_BYTES).toString('base64url')
}

/** The credentials that a new user would get. Refuses a name that is taken. */
export async function newCredentials(
  client: ClusterClient,
  name: string,
  { mechanism, iterations = SCRAM_ITERATIONS_MIN }: CredentialChoice = {},
): Promise<Credential[]> {
  const action = `create user '${name}'`
  if (name.startsWith('User:'))
    throw new ArgumentError(`Cannot ${action}: leave out 'User:', which only ACLs need`)
  if ((await listUsers(client)).has(name)) {
    const detail = "it exists; 'highwater user update' changes its password"
    throw new KafkaError(errorCodes.DUPLICATE_RESOURCE, action, detail)
  }
  return (mechanism ? [mechanism] : SCRAM_MECHANISMS).map((it) => ({ mechanism: it, iterations }))
}

/** @param verb for the error if there is no such user */
export async function credentialsOf(
  client: ClusterClient,
  name: string,
  verb: string,
): Promise<Credential[]> {
  const known = (await listUsers(client)).get(name)
  if (known !== undefined) return known
  throw new KafkaError(errorCodes.RESOURCE_NOT_FOUND, `${verb} user '${name}'`, NO_USER)
}

/** The credentials that a new password would replace or add. */
export function renewedCredentials(
  known: readonly Credential[],
  choice: CredentialChoice,
): Credential[] {
  const mechanisms = choice.mechanism ? [choice.mechanism] : known.map((it) => it.mechanism)
  const most = Math.max(...known.map((it) => it.iterations))
  return mechanisms.map((mechanism) => ({
    mechanism,
    iterations:
      choice.iterations ?? known.find((it) => it.mechanism === mechanism)?.iterations ?? most,
  }))
}

/** Like `createAcls`, but throws for the first ACL that the cluster refuses. */
export async function createAllAcls(client: ClusterClient, acls: readonly Acl[]): Promise<void> {
  if (acls.length === 0) return
  for (const result of await createAcls(client, acls))
    checkError(result.errorCode, `create ${formatAcl(result)}`, result.errorMessage)
}

export interface StoredPassword {
  /** The names of the mechanisms that have it; at least one. */
  readonly mechanisms: readonly string[]
  /** Why another mechanism may lack it, and what to do. Null if all have it. */
  readonly problem: string | null
}

/**
 * Sets the password with one request for each mechanism. Throws only if the first one fails: after
 * that the password is in force, and the caller must show it. For the same reason, do all else that
 * can fail, such as creating ACLs, before this call.
 */
export async function storePassword(
  client: ClusterClient,
  { name, password }: { name: string; password: string },
  credentials: readonly Credential[],
): Promise<StoredPassword> {
  const mechanisms: string[] = []
  for (const credential of credentials) {
    const mechanism = credential.mechanism.name
    try {
      await setPassword(client, name, credential, password)
    } catch (error) {
      if (mechanisms.length === 0) throw error
      const state = `The new password works with ${mechanisms.join(', ')}, but ${mechanism} may be as before`
      const remedy = `Set it with 'highwater user update --mechanism ${mechanism}'`
      return { mechanisms, problem: `${state}. ${(error as Error).message}. ${remedy}` }
    }
    mechanisms.push(mechanism)
  }
  return { mechanisms, problem: null }
}
