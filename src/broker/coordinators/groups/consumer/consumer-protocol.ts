/** Translates the subscriptions and assignments that classic members exchange as opaque bytes. */
import {
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
  readConsumerProtocol,
  writeConsumerProtocol,
} from '#kafka/protocol'
import type { TopicsView } from '../../runtime/index.ts'
import { assignmentOf } from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'
import type { ClassicProtocol } from '../kind.ts'

export const PROTOCOL_TYPE = 'consumer'

/** Reads the subscription of the member's first protocol. Null if it has another form. */
export function subscriptionOf([first]: readonly ClassicProtocol[]) {
  return first === undefined
    ? null
    : readConsumerProtocol(ConsumerProtocolSubscription, first.metadata)
}

export type Named = ReadonlyArray<{
  readonly topic: string
  readonly partitions: readonly number[]
}>

/** The topics that this node does not know: they are deleted, or its metadata is behind. */
export function unknownTopics(named: Named, topics: TopicsView): string[] {
  return named
    .filter(({ topic, partitions }) => partitions.length > 0 && topics.byName(topic) === undefined)
    .map(({ topic }) => topic)
}

/** Leaves out the {@link unknownTopics}. */
export function byTopicId(named: Named, topics: TopicsView): Assignment {
  return assignmentOf(
    named.flatMap(({ topic, partitions }) => {
      const topicId = topics.byName(topic)?.id
      return topicId === undefined ? [] : [{ topicId, partitions }]
    }),
  )
}

/** Writes an assignment in the version of the member's subscription. */
export function assignmentBytes(
  assignment: Assignment,
  subscription: Buffer,
  topics: TopicsView,
): Buffer {
  const assignedPartitions = [...assignment].flatMap(([topicId, partitions]) => {
    const topic = topics.byId(topicId)?.name
    return topic === undefined ? [] : [{ topic, partitions }]
  })
  const [first, last] = ConsumerProtocolAssignment.versions
  const asked = subscription.length < 2 ? first : subscription.readInt16BE(0)
  const version = Math.min(Math.max(asked, first), last)
  return writeConsumerProtocol(ConsumerProtocolAssignment, version, { assignedPartitions })
}
