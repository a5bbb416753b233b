/** Apache Kafka with a policy for topics and settings, as managed services have one. */
import { join } from 'node:path'

import { ApacheNode, compiled, kafkaJars, newestVersion } from '../apache.ts'
import type { Settings } from '../broker.ts'

/** The keys that may not be set, by a policy that allows `flush.messages`. */
export const LENIENT_POLICY: readonly string[] = [
  'compression.type',
  'message.timestamp.after.max.ms',
  'message.timestamp.before.max.ms',
  'unclean.leader.election.enable',
]
export const STRICT_POLICY: readonly string[] = [...LENIENT_POLICY, 'flush.messages', 'segment.ms']

/**
 * Starts the newest release, which also refuses a `segment.bytes` below 50 MB. The caller stops it.
 *
 * @param settings further ones of the broker, such as listeners and an authorizer
 */
export async function startManagedKafka(
  forbiddenKeys = LENIENT_POLICY,
  settings: Settings = {},
): Promise<ApacheNode> {
  const source = join(import.meta.dirname, 'ManagedPolicy.java')
  const classes = await compiled(source, await kafkaJars('newest'))
  const policy = {
    'create.topic.policy.class.name': 'ManagedPolicy',
    'alter.config.policy.class.name': 'ManagedPolicy',
    'managed.forbidden.keys': forbiddenKeys.join(),
    'offsets.topic.num.partitions': '1',
    'share.coordinator.state.topic.num.partitions': '1',
  }
  const node = await ApacheNode.create({ ...policy, ...settings }, newestVersion, classes)
  await node.start()
  return node
}
