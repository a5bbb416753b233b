/**
 * Checks whether a member may commit or fetch the offsets of a consumer group or a streams group.
 *
 * Rules: `validateOffsetCommit` and `validateOffsetFetch` of Apache Kafka's ConsumerGroup and
 * StreamsGroup, KIP-1251.
 */
import { errorCodes } from '#kafka/protocol'
import { hasPartition } from '../../runtime/index.ts'
import type { KnownTopic } from '../../runtime/index.ts'
import type { Commit, GroupStep } from '../kind.ts'
import { isClassic } from './members.ts'
import type { EpochGroup, EpochMember } from './members.ts'

/** From this version on, OffsetCommit knows member epochs. */
const MEMBER_EPOCH_SINCE = 9

/**
 * Unlike in a classic group, a commit does not prolong the session.
 *
 * @param sinceOf the member's partitions of a topic, each with the epoch at which it came
 */
export function checkCommit<Member extends EpochMember>(
  step: GroupStep,
  group: EpochGroup<Member>,
  commit: Commit,
  sinceOf: (member: Member, topic: KnownTopic) => ReadonlyMap<number, number> | undefined,
): number {
  const { memberId, generationIdOrMemberEpoch: epoch, isTransactional } = commit
  if (epoch < 0 && group.members.size === 0) return 0
  // A producer need not say which consumer it works for. Then only its own epoch can fence it.
  if (isTransactional && epoch === -1 && memberId === '' && commit.groupInstanceId === null)
    return 0
  const member = group.members.get(memberId)
  if (member === undefined) return errorCodes.UNKNOWN_MEMBER_ID
  const knowsEpochs = commit.apiVersion >= MEMBER_EPOCH_SINCE
  if (!knowsEpochs && !isTransactional && !isClassic(member)) return errorCodes.UNSUPPORTED_VERSION
  const { current } = member
  if (epoch === current.epoch) return 0
  // The member may not have seen its newest epoch. That is harmless for what it has had all along.
  const hasHadAll = commit.topics.every(({ name, partitions }) => {
    const topic = step.topics.byName(name)
    const since = topic && sinceOf(member, topic)
    return partitions.every(
      ({ partitionIndex: index }) =>
        !hasPartition(topic, index) || (since?.get(index) ?? Infinity) <= epoch,
    )
  })
  if (epoch < current.epoch && hasHadAll) return 0
  return knowsEpochs ? staleEpoch(member) : errorCodes.ILLEGAL_GENERATION
}

export function checkFetch(member: EpochMember | undefined, memberEpoch: number): number {
  if (member === undefined) return errorCodes.UNKNOWN_MEMBER_ID
  return memberEpoch === member.current.epoch ? 0 : staleEpoch(member)
}

function staleEpoch(member: EpochMember): number {
  return isClassic(member) ? errorCodes.ILLEGAL_GENERATION : errorCodes.STALE_MEMBER_EPOCH
}
