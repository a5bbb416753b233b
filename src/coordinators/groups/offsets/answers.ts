/** Builds error responses of the offset APIs, and adapts OffsetFetch to the request's version. */
import { errorCodes } from '../../../protocol/index.ts'
import type {
  CommittingTopic,
  DeletingTopic,
  FetchedGroup,
  FetchedGroupAnswer,
  OffsetCommitAnswer,
  OffsetDeleteAnswer,
  OffsetFetchAnswer,
} from '../api.ts'
import { holdsGroups } from './topic-lookup.ts'

/** From this version on, OffsetFetch has a top-level error code. */
const FETCH_ERROR_SINCE = 2

/**
 * OffsetCommit has no top-level error, so each partition without its own error gets `errorCode`.
 */
export function failedCommit(
  topics: readonly CommittingTopic[],
  errorCode: number,
): OffsetCommitAnswer {
  return {
    topics: topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex, refusal }) => ({
        partitionIndex,
        errorCode: refusal === 0 ? errorCode : refusal,
      })),
    })),
  }
}

/** The OffsetDelete response when none of the requested partitions exists. */
export function refusedDeletion(topics: readonly DeletingTopic[]): OffsetDeleteAnswer {
  return {
    errorCode: 0,
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex, refusal }) => ({
        partitionIndex,
        errorCode: refusal,
      })),
    })),
  }
}

/**
 * Replaces COORDINATOR_NOT_AVAILABLE, because consumers before 3.9 do not retry an OffsetFetch
 * after that error (org.apache.kafka.coordinator.group.GroupCoordinatorService,
 * `handleOffsetFetchException`).
 */
export function failedFetch({ groupId }: FetchedGroup, errorCode: number): FetchedGroupAnswer {
  const isUnknown = errorCode === errorCodes.COORDINATOR_NOT_AVAILABLE
  return { groupId, topics: [], errorCode: isUnknown ? errorCodes.NOT_COORDINATOR : errorCode }
}

/** Combines the results for each group into an OffsetFetch response of the given version. */
export function finishFetch(
  groups: readonly FetchedGroup[],
  answers: readonly FetchedGroupAnswer[],
  apiVersion: number,
): OffsetFetchAnswer {
  if (holdsGroups(apiVersion)) return { groups: answers }
  const [group] = groups
  const [answer] = answers
  const errorCode = answer?.errorCode ?? 0
  const topics = answer?.topics.map(({ name, partitions }) => ({ name: name ?? '', partitions }))
  if (errorCode === 0 || apiVersion >= FETCH_ERROR_SINCE) return { topics: topics ?? [], errorCode }
  return {
    topics: (group?.topics ?? []).map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        committedOffset: -1,
        metadata: '',
        errorCode,
      })),
    })),
  }
}
