/** Builds a broker's coordinators from its configuration. */
import { partitionName } from '#foundation/base'
import { coordinatorTopics, isRestoring, TRANSACTION_VERSION } from '#kafka/metadata'
import type { CoordinatorTopic } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { RetentionClock } from '#storage/log'
import { groupConfig, groupCoordinator } from '#broker/coordinators/groups'
import type { GroupOptions } from '#broker/coordinators/groups'
import { ShardLogError } from '#broker/coordinators/runtime'
import type { CoordinatorOptions } from '#broker/coordinators/runtime'
import { shareCoordinator, shareStateConfig } from '#broker/coordinators/share-state'
import type { ShareStateOptions } from '#broker/coordinators/share-state'
import { transactionConfig, transactionCoordinator } from '#broker/coordinators/transactions'
import type { MarkerJob } from '#broker/coordinators/transactions'
import type { Partitions } from '#broker/replication'
import type { ProducerIdManager } from '#broker/server'
import type { NodeCore } from './node-core.ts'
import { PartitionShardLog } from './storage/partition-shard-log.ts'

/** Kafka numbers the codecs of `offsets.topic.compression.codec` as in batch attributes. */
const CODECS = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const
/** How long a producer's request waits for the replicas of `__transaction_state`. */
const TRANSACTION_COMMIT_TIMEOUT_MS = 5_000

/** How coordinators reach the leaders of partitions, and each other. */
type OtherBrokers = Pick<GroupOptions, 'histories' | 'shareStates' | 'endOffsetOf'> &
  Pick<ShareStateOptions, 'deadLetters'>

/** Returns each coordinator by name, and all of them as `coordinators`. */
export function makeCoordinators(
  core: NodeCore,
  partitions: Partitions,
  producerIds: ProducerIdManager,
  sendMarkers: (job: MarkerJob) => void,
  { deadLetters, ...others }: OtherBrokers,
) {
  const { io, metadata } = core
  const { settings } = core.config
  const level = (): number => metadata.image.features.level(TRANSACTION_VERSION)
  const retentionClock = new RetentionClock(io.storageClock ?? io.clock)
  const recentJumpMs = (waitMs: number): number => retentionClock.recentJumpMs(waitMs)
  const named = {
    groups: groupCoordinator({
      ...optionsFor(core, partitions, coordinatorTopics.group),
      config: groupConfig(metadata, recentJumpMs),
      commitTimeoutMs: settings.get('offsets.commit.timeout.ms'),
      codec: CODECS[settings.get('offsets.topic.compression.codec')] ?? 'uncompressed',
      entropy: io.entropy,
      isRestoring: (topic) => isRestoring(metadata.image.configs.ofTopic(topic)),
      ...others,
    }),
    transactions: transactionCoordinator({
      ...optionsFor(core, partitions, coordinatorTopics['transactional id']),
      config: transactionConfig(settings, level, recentJumpMs),
      commitTimeoutMs: TRANSACTION_COMMIT_TIMEOUT_MS,
      codec: 'uncompressed',
      nextProducerId: () => producerIds.next(),
      sendMarkers,
    }),
    shareCoordinator: shareCoordinator({
      ...optionsFor(core, partitions, coordinatorTopics['share partition']),
      config: shareStateConfig(settings),
      histories: others.histories,
      deadLetters,
      commitTimeoutMs: settings.get('share.coordinator.write.timeout.ms'),
      codec:
        CODECS[settings.get('share.coordinator.state.topic.compression.codec')] ?? 'uncompressed',
    }),
  }
  return { ...named, coordinators: Object.values(named) }
}

function optionsFor(
  { io, config, metadata }: NodeCore,
  partitions: Partitions,
  own: CoordinatorTopic,
): Omit<CoordinatorOptions, 'commitTimeoutMs' | 'codec'> {
  const { name } = own
  const { partitionCount } = own.layout(config.settings)
  return {
    clock: io.clock,
    telemetry: io.telemetry,
    topics: () => metadata.image.topics,
    partitionCount: () => metadata.image.topics.byName(name)?.partitions.length ?? partitionCount,
    openLog: (index) =>
      new PartitionShardLog(() => {
        const topic = metadata.image.topics.byName(name)
        const partition = topic?.partitions[index]
        if (topic !== undefined && partition !== undefined) return partitions.get(topic, partition)
        const message = `${partitionName(name, index)} does not exist`
        throw new ShardLogError(errorCodes.COORDINATOR_NOT_AVAILABLE, message)
      }),
  }
}
