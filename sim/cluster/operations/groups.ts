/** Finds group coordinators, and commits and fetches offsets. */
import type { Prng } from '#foundation/base'
import type { Draft } from '#kafka/codec'
import {
  errorCodes,
  FindCoordinatorRequest,
  FindCoordinatorResponse,
  OffsetCommitRequest,
  OffsetCommitResponse,
  OffsetFetchRequest,
  OffsetFetchResponse,
} from '#kafka/protocol'
import { GROUPS } from '../../storage/group-shadow.ts'
import type { CommittedOffset } from '../../storage/group-shadow.ts'
import { fetchedOffset } from '../../storage/operations/fetch-offset.ts'
import { anyNode, checkTrouble, defineOperation } from '../operation.ts'
import type { ClusterShadow, Target } from '../shadow.ts'

export const findCoordinator = defineOperation({
  name: 'find coordinator',
  weight: 1.5,
  request: FindCoordinatorRequest,
  response: FindCoordinatorResponse,
  sample: (): object => ({}),
  nodeId: (_input, sampling) => anyNode(sampling),
  build: () => ({ key: GROUPS[0] ?? '', keyType: 0, coordinatorKeys: [...GROUPS] }),
  predict(shadow, _input, reply) {
    if (reply.kind !== 'answer') return
    for (const { key, nodeId, errorCode } of reply.answer.coordinators) {
      if (errorCode === 0) shadow.coordinators.set(key, nodeId)
      else checkTrouble('FindCoordinator', errorCode)
    }
  },
})

interface Input {
  readonly target: Target
  readonly group: string
  readonly coordinatorId: number
  readonly committed: CommittedOffset
  readonly offset: number
}

/**
 * Commits without joining the group. Each commit has a unique offset, so that it can be recognized.
 */
export const commitOffset = defineOperation({
  name: 'commit offset',
  weight: 3,
  request: OffsetCommitRequest,
  response: OffsetCommitResponse,
  sample({ shadow, prng }): Input | null {
    const input = pickCommitted(shadow, prng)
    if (input === null) return null
    input.committed.isBusy = true
    const offset = shadow.newCommit()
    input.committed.trying(offset)
    return { ...input, offset }
  },
  nodeId: ({ coordinatorId }) => coordinatorId,
  build({ group, target: { topic, index }, offset }) {
    const partition = { partitionIndex: index, committedOffset: offset, committedMetadata: null }
    const topics = [{ name: topic.name, topicId: topic.id, partitions: [partition] }]
    return { groupId: group, generationIdOrMemberEpoch: -1, memberId: '', topics }
  },
  predict(_shadow, { committed, offset }, reply) {
    committed.isBusy = false
    if (reply.kind === 'notSent') committed.notTried(offset)
    if (reply.kind === 'unsure') committed.unanswered(offset)
    if (reply.kind !== 'answer') return
    const { errorCode = errorCodes.UNKNOWN_SERVER_ERROR } =
      reply.answer.topics[0]?.partitions[0] ?? {}
    if (errorCode === 0) {
      committed.acked(offset)
      return
    }
    committed.unanswered(offset)
    checkTrouble('OffsetCommit', errorCode)
  },
})

/**
 * Nobody commits meanwhile, so the answer must be the last commit. That holds for any node that
 * answers, also for one that has not heard that it was replaced.
 */
export const fetchOffset = defineOperation({
  name: 'fetch offset',
  weight: 3,
  request: OffsetFetchRequest,
  response: OffsetFetchResponse,
  sample({ shadow, prng }): Omit<Input, 'offset'> | null {
    const input = pickCommitted(shadow, prng)
    if (input !== null) input.committed.isBusy = true
    return input
  },
  nodeId: ({ coordinatorId }, sampling) =>
    sampling.prng.chance(0.5) ? anyNode(sampling) : coordinatorId,
  build: ({ target, group }) => offsetFetchOf(target, group),
  predict(shadow, { committed }, reply) {
    committed.isBusy = false
    if (reply.kind !== 'answer') return
    const { errorCode, offset } = fetchedOffset(reply.answer)
    if (errorCode !== 0) checkTrouble('OffsetFetch', errorCode)
    // Deleting a topic also deletes its committed offsets.
    else if (shadow.mayDelete) committed.seenAnyTime(offset)
    else committed.seen(offset, false)
  },
})

export function offsetFetchOf(
  { topic, index }: Target,
  group: string,
): Draft<typeof OffsetFetchRequest> {
  const topics = [{ name: topic.name, topicId: topic.id, partitionIndexes: [index] }]
  return { groupId: group, topics, groups: [{ groupId: group, topics }] }
}

function pickCommitted(shadow: ClusterShadow, prng: Prng): Omit<Input, 'offset'> | null {
  const targets = shadow.targets()
  if (targets.length === 0) return null
  const target = prng.pick(targets)
  const group = prng.pick(GROUPS)
  const coordinatorId = shadow.coordinators.get(group) ?? null
  const committed = target.topic.committed.get(group)?.[target.index]
  if (coordinatorId === null || committed === undefined || committed.isBusy) return null
  return { target, group, coordinatorId, committed }
}
