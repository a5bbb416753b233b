/**
 * LoadSharePartitions: a share coordinator asks a leader to load share-partitions from which no
 * member fetches, so that it writes their dead letters. The answer does not wait for that.
 */
import { array, int16, int32, message, string, uuid } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const LoadSharePartitionsRequest = message(
  { name: 'LoadSharePartitionsRequest', key: 32_005, versions: [0, 0], flexibleSince: 0 },
  { groupId: string, topics: array({ topicId: uuid, partitions: array(int32) }) },
)

export const LoadSharePartitionsResponse = message(
  { name: 'LoadSharePartitionsResponse', key: 32_005, versions: [0, 0], flexibleSince: 0 },
  { errorCode: int16 },
)

export const LoadSharePartitionsApi = defineApi(
  LoadSharePartitionsRequest,
  LoadSharePartitionsResponse,
  { refuse: (_request, errorCode) => ({ errorCode }) },
)
