/** Creates and changes a user with all its credentials. The functions throw KafkaError and ArgumentError. */
import type { Entropy } from '../../io/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { formatAcl } from '../../security/acls/index.ts'
import type { Acl } from '../../security/acls/index.ts'
import { SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS } from '../../security/sasl/index.ts'
import type { ScramMechanism } from '../../security/sasl/index.ts'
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

/**
 * Gives a user these ACLs and this password. The ACLs come first: if they are refused, there is no
 * user whose password nobody has seen, and the call can be repeated.
 */
export async function storeUser(
  client: ClusterClient,
  user: { name: string; password: string; credentials: readonly Credential[] },
  acls: readonly Acl[] = [],
): Promise<void> {
  await createAllAcls(client, acls)
  for (const it of user.credentials) await setPassword(client, user.name, it, user.password)
}
