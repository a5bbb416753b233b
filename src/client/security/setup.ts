/**
 * Reads a cluster's ACLs and its brokers' security settings, as far as the user's permissions
 * allow, and determines the client's own principal.
 */
import { BrokerSettings } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { ANONYMOUS } from '#kafka/security'
import { superUsersOf } from '#kafka/security/acls'
import type { Acl, Caller } from '#kafka/security/acls'
import { brokerSettings } from '../admin/index.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { KafkaError } from '../errors.ts'
import { nullOnError } from '../partial.ts'
import { listAcls } from './acls.ts'
import type { KnownPolicy } from './warnings.ts'

/** All ACLs, or null on a cluster without an authorizer. Throws KafkaError. */
export async function aclsIfAny(client: ClusterClient): Promise<Acl[] | null> {
  try {
    return await listAcls(client)
  } catch (error) {
    if (error instanceof KafkaError && error.errorCode === errorCodes.SECURITY_DISABLED) return null
    throw error
  }
}

/** The settings of one broker that have a value. Null if it does not tell them. */
export async function settingsOfBroker(
  client: ClusterClient,
  id: number,
): Promise<Map<string, string> | null> {
  const read = async (): Promise<Map<string, string>> => {
    const settings = await brokerSettings(await client.node(id), id, null)
    return new Map(Array.from(settings, ([key, { value }]) => [key, value]))
  }
  return nullOnError(read(), () => {})
}

/** Adds the settings of the first broker that tells them. All brokers must have the same. */
export async function readPolicy(
  client: ClusterClient,
  acls: readonly Acl[],
): Promise<KnownPolicy> {
  for (const { nodeId } of (await client.metadata([])).brokers) {
    const values = await settingsOfBroker(client, nodeId)
    if (values === null) continue
    // Apache Kafka hides the values of both keys.
    const settings = new BrokerSettings(values)
    const key = 'allow.everyone.if.no.acl.found'
    return {
      acls,
      superUsers: values.has('super.users') ? superUsersOf(settings) : null,
      allowsWithoutAcl: values.has(key) ? settings.get(key) : null,
    }
  }
  return { acls, superUsers: null, allowsWithoutAcl: null }
}

/**
 * Who the cluster takes this client for. Null if a certificate or a token decides that. A client
 * does not know under which address it is seen, so ACLs for single hosts do not apply to the result.
 */
export function callerOf({ security }: ClusterClient): Caller | null {
  const user = security?.sasl?.user
  if (user) return { principal: `User:${user}`, clientHost: '' }
  return security?.sasl || security?.tls?.identity ? null : { principal: ANONYMOUS, clientHost: '' }
}
