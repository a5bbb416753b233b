import type { ConfigDefinition, ValueOf } from '../definition.ts'
import { backupConfigs } from './backup.ts'
import { cleanerConfigs } from './cleaner.ts'
import { diskConfigs } from './disk.ts'
import { groupCoordinatorConfigs, offsetConfigs } from './groups.ts'
import { logConfigs } from './log.ts'
import { networkConfigs } from './network.ts'
import { httpConfigs, metadataLogConfigs, nodeConfigs, registryConfigs } from './node.ts'
import { quorumConfigs } from './quorum.ts'
import { quotaConfigs } from './quotas.ts'
import { brokerReplicationConfigs } from './replication.ts'
import { oauthConfigs } from './oauth.ts'
import { securityConfigs } from './security.ts'
import { shareConfigs } from './share.ts'
import { sslConfigs } from './ssl.ts'
import { streamsConfigs } from './streams.ts'
import { topicDefaultConfigs } from './topics.ts'
import { transactionConfigs } from './transactions.ts'

/**
 * Every key that a node can be given. Names, types and, where not said otherwise, defaults are
 * Apache Kafka's of 4.4.
 */
export const brokerConfigs = {
  ...nodeConfigs,
  ...httpConfigs,
  ...registryConfigs,
  ...networkConfigs,
  ...quorumConfigs,
  ...metadataLogConfigs,
  ...topicDefaultConfigs,
  ...diskConfigs,
  ...logConfigs,
  ...cleanerConfigs,
  ...brokerReplicationConfigs,
  ...backupConfigs,
  ...groupCoordinatorConfigs,
  ...shareConfigs,
  ...streamsConfigs,
  ...offsetConfigs,
  ...transactionConfigs,
  ...quotaConfigs,
  ...securityConfigs,
  ...oauthConfigs,
  ...sslConfigs,
}

export type BrokerConfigName = keyof typeof brokerConfigs
export type BrokerConfigValue<K extends BrokerConfigName> = ValueOf<(typeof brokerConfigs)[K]>

const byName: ReadonlyMap<string, ConfigDefinition> = new Map(
  Object.entries(brokerConfigs as Record<BrokerConfigName, ConfigDefinition>),
)

/** The declaration of a broker key; undefined: there is no such key. */
export function brokerConfig(name: string): ConfigDefinition | undefined {
  return byName.get(name)
}

export const brokerConfigNames: readonly BrokerConfigName[] = [
  ...byName.keys(),
] as BrokerConfigName[]
