/**
 * Keys that real configurations contain and Highwater does not have, and what a node does about
 * each. Any other unknown key is ignored, as in Apache Kafka, unless it is a dangerous misspelling
 * (`slips.ts`).
 */
export type ForeignKey =
  /** The feature does not exist here, or was removed from Apache Kafka. */
  | { readonly treatment: 'ignore' }
  /**
   * Ignoring it would drop a protection or change the node's identity. The reason completes "Cannot
   * set …:".
   */
  | { readonly treatment: 'refuse'; readonly reason: string }

/**
 * Keys of Apache Kafka 4.4: tiered storage, warm-up tasks, the threads and classes behind
 * groups, Java's metrics, delegation tokens, and what SASL and TLS need.
 */
const OTHER_FEATURES = `
  remote. rlmm.config. rsm.config. follower.fetch.last.tiered.offset.enable share.
  group.share. group.streams. group.consumer. metric.reporters metrics. kafka.metrics.
  telemetry.max.bytes delegation.token. sasl. ssl.engine.factory.class security.providers
  log.initial.task.delay.ms
  controller.performance. internal. unstable.`

/** Keys of Apache Kafka before 4.0: the names in KafkaConfig from 0.10 to 3.9. */
const REMOVED = `
  zookeeper. inter.broker.protocol.version control.plane.listener.name host.name port
  advertised.host.name advertised.port broker.id.generation.enable reserved.broker.max.id
  auto.include.jmx.reporter controlled.shutdown.max.retries
  controlled.shutdown.retry.backoff.ms log.message.format.version
  log.message.downconversion.enable log.message.timestamp.difference.max.ms
  metadata.log.segment.min.bytes leader.imbalance.per.broker.percentage
  eligible.leader.replicas.enable offsets.commit.required.acks group.coordinator.new.enable
  password.encoder. quota.producer.default quota.consumer.default`

/**
 * Keys of Kafka Connect and Confluent Platform, whose settings often share a file or an environment
 * with the broker's.
 */
const OTHER_PROGRAMS = `
  config.storage. offset.storage. status.storage. confluent. kafka.rest.`

const words = (text: string): readonly string[] => text.trim().split(/\s+/)

/** Exact keys, and prefixes (those that end in a dot), by whose they are. */
export const ignoredKeys = {
  otherFeatures: words(OTHER_FEATURES),
  removed: words(REMOVED),
  otherPrograms: words(OTHER_PROGRAMS),
}

const NO_JAVA = 'Highwater runs no Java classes, and'
const NO_USERS =
  'KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS, or the readable files that they name with _FILE, must list one password for each user'
const NO_COMMANDS = 'Highwater runs no commands out of its environment: set'

/** Key → why it is refused. */
export const refusedKeys: Readonly<Record<string, string>> = {
  'create.topic.policy.class.name': `${NO_JAVA} would create every topic that this policy forbids`,
  'alter.config.policy.class.name': `${NO_JAVA} would make every change that this policy forbids`,
  'client.quota.callback.class': `${NO_JAVA} would hold no client to its quota`,
  // Variables of bitnami's image.
  'client.users': NO_USERS,
  'client.users.file': NO_USERS,
  'client.passwords': NO_USERS,
  'client.passwords.file': NO_USERS,
  'allow.plaintext.listener':
    'Highwater does not enforce it: choose the protocols in listeners, and remove it',
  'node.id.command': `${NO_COMMANDS} node.id`,
  'controller.quorum.voters.command': `${NO_COMMANDS} controller.quorum.voters`,
}

const treatments = new Map<string, ForeignKey>()
for (const key of Object.values(ignoredKeys).flat()) treatments.set(key, { treatment: 'ignore' })
for (const [key, reason] of Object.entries(refusedKeys)) {
  treatments.set(key, { treatment: 'refuse', reason })
}

/** The entry for the key or its longest prefix; undefined if there is none. */
export function foreignKey(key: string): ForeignKey | undefined {
  const exact = treatments.get(key)
  if (exact !== undefined) return exact
  for (let end = key.lastIndexOf('.'); end > 0; end = key.lastIndexOf('.', end - 1)) {
    const family = treatments.get(key.slice(0, end + 1))
    if (family !== undefined) return family
  }
  return undefined
}
