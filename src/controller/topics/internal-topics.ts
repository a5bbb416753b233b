import { coordinatorTopics } from '../../metadata/index.ts'
import type { BrokerSettings } from '../../metadata/index.ts'
import type { CreateTopicsRequest } from '../../protocol/index.ts'
import type { RequestOf } from '../decision.ts'

/** The layout of an auto-created topic: -1 asks for the node's default. */
const DEFAULTS = { partitionCount: -1, replicationFactor: -1, configs: {} }

/** The CreateTopics request for a coordinator's topic or an auto-created one. */
export function ensureTopicRequest(
  name: string,
  broker: BrokerSettings,
  ownConfigs: Readonly<Record<string, string>> = {},
): RequestOf<typeof CreateTopicsRequest> {
  const internal = Object.values(coordinatorTopics).find((topic) => topic.name === name)
  const { partitionCount, replicationFactor, configs } = internal?.layout(broker) ?? DEFAULTS
  const topic = {
    name,
    numPartitions: partitionCount,
    replicationFactor,
    assignments: [],
    configs: Object.entries<string>({ ...configs, ...ownConfigs }).map(([key, value]) => ({
      name: key,
      value,
    })),
  }
  return { topics: [topic], timeoutMs: 60_000, validateOnly: false }
}
