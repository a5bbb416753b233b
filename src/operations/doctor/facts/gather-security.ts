import { shownCertificate } from '#kafka/security/risks'
import type { BrokerSecurity, SecurityFacts } from '#kafka/security/risks'
import { formatAddress } from '#client'
import type { ClusterClient } from '#client'
import { brokerSettings } from '#client/admin'
import { listAcls } from '#client/security'
import { attempt } from './attempt.ts'
import type { BrokerFacts } from './cluster-facts.ts'

/**
 * Reads each broker's settings and certificates, and the cluster's ACLs, for the security checks.
 *
 * @param unknown receives what could not be read
 */
export async function gatherSecurity(
  client: ClusterClient,
  all: readonly BrokerFacts[],
  unknown: string[],
): Promise<SecurityFacts> {
  const answers = await Promise.all(
    all
      .filter(({ settings }) => settings !== null)
      .map((broker) =>
        attempt(`Security of broker ${broker.id}`, unknown, () =>
          askBroker(client, broker, unknown),
        ),
      ),
  )
  const brokers = answers.filter((broker) => broker !== null)
  const hasAuthorizer = brokers.some(({ properties }) => properties.get('authorizer.class.name'))
  const acls = hasAuthorizer ? await attempt('ACLs', unknown, () => listAcls(client)) : null
  return { brokers, acls }
}

async function askBroker(
  client: ClusterClient,
  { id, http }: BrokerFacts,
  unknown: string[],
): Promise<BrokerSecurity> {
  const node = await client.node(id)
  const settings = [...(await brokerSettings(node, id, null)).values()]
  // The default of `listeners` is not the same in Highwater and in Apache Kafka.
  const given = settings.filter(({ key, origin }) => origin !== 'default' || key === 'listeners')
  const properties = new Map(given.map(({ key, value }) => [key, value]))
  const reported = http?.report.certificates
  if (reported !== undefined || node.peerCertificate === null)
    return { id, properties, certificates: reported ?? [] }
  const address = formatAddress(node)
  unknown.push(`Certificates of broker ${id} (read over HTTP), except the one at ${address}`)
  return { id, properties, certificates: [shownCertificate(address, node.peerCertificate)] }
}
