/**
 * Plans the restore of one topic: its partitions, settings and archived records at a point. Pure.
 */
import { parseConfig, RESTORE_KEY, RESTORED_EPOCH_LEAP, topicConfig } from '#kafka/metadata'
import type { MetadataImage, RestoreMark } from '#kafka/metadata'
import { sizeOf } from '#storage/archive'
import type { ArchivedLog, Point } from '#storage/archive'
import type { Damage } from '../damage.ts'
import { logNameOf } from '../names.ts'
import { topicIdIn } from './choose.ts'
import { TopicRestoreError } from './error.ts'

/** These name the brokers of a reassignment that is over. */
const THROTTLED = /^(leader|follower)\.replication\.throttled\.replicas$/

export interface PartitionPlan extends Pick<ArchivedLog, 'start' | 'end' | 'extents'> {
  /** Its name in the archive. */
  readonly log: string
}

export interface TopicPlan {
  readonly point: Point
  readonly mark: RestoreMark
  /** As it was. The restored topic gets a new one. */
  readonly topicId: string
  readonly partitions: readonly PartitionPlan[]
  readonly replicationFactor: number
  readonly configs: ReadonlyMap<string, string>
  /** As stored in the archive. */
  readonly sizeBytes: number
  readonly warnings: readonly string[]
}

/** @param image the point's metadata */
export function planTopic(point: Point, image: MetadataImage, topic: string): TopicPlan {
  const refuse = (what: string): never => {
    const why = `point ${point.id} lacks ${what}. Choose another with --time`
    throw new TopicRestoreError('NOT_IN_BACKUP', topic, why)
  }
  const archived = image.topics.byId(topicIdIn(point, topic) ?? '') ?? refuse('its metadata')
  const own = image.configs.ofTopic(topic)
  if (own.has(RESTORE_KEY)) refuse('some of its records, because it was being restored then')
  let epochMax = 0
  const partitions = archived.partitions.map(({ index, leaderEpoch }) => {
    const log = logNameOf({ topic, topicId: archived.id, partition: index })
    const { start, end, extents } = point.logs.get(log) ?? refuse(`its partition ${index}`)
    epochMax = Math.max(epochMax, leaderEpoch, extents.at(-1)?.mark ?? 0)
    return { log, start, end, extents }
  })
  const settings = [...own].filter(([key]) => !THROTTLED.test(key))
  const unknown = settings.filter((setting) => !isKnown(setting))
  const [first] = archived.partitions
  return {
    point,
    mark: { topic, pointId: point.id, leaderEpoch: epochMax + RESTORED_EPOCH_LEAP },
    topicId: archived.id,
    partitions,
    // During a reassignment a partition has both its old and its new replicas.
    replicationFactor: (first?.replicas.length ?? 1) - (first?.removingReplicas.length ?? 0),
    configs: new Map(settings.filter(isKnown)),
    sizeBytes: sizeOf(partitions.flatMap((it) => it.extents)),
    warnings: [
      ...point.doubts.map((doubt) => `The point is inexact: ${doubt}`),
      ...partitions.flatMap(({ log }, index) =>
        point.gaps
          .filter((gap) => gap.log === log)
          .map(
            ({ offset, offsetEnd }) =>
              `The backup has a gap: offsets ${offset} to ${offsetEnd - 1} of partition ${index} were deleted or damaged before it could copy them.`,
          ),
      ),
      ...unknown.map(([key]) => `The setting ${key} is left out: Highwater cannot apply it.`),
    ],
  }
}

/**
 * The mark of a topic with holes names them, as `POINT+CHECKSUM`. So no run goes on from records
 * with other holes than those that it reports.
 */
export function withHoles(plan: TopicPlan, { salvage }: Damage): TopicPlan {
  const checksum = salvage.checksumOf(plan.partitions.map(({ log }) => log))
  if (checksum === null) return plan
  return { ...plan, mark: { ...plan.mark, pointId: `${plan.point.id}+${checksum}` } }
}

/** Without what {@link withHoles} adds. */
export function pointIdOf({ pointId }: RestoreMark): string {
  return pointId.replace(/\+\d+$/, '')
}

function isKnown([key, text]: readonly [string, string]): boolean {
  const definition = topicConfig(key)
  const canApply = definition !== undefined && key !== 'remote.storage.enable'
  return canApply && parseConfig(key, definition, text).ok
}
