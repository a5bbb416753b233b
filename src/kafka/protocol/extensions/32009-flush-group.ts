/**
 * FlushGroup: a broker flushes its replicas of the partitions that hold a group's offsets. A tool sends
 * it to every broker after it has reset the offsets, because OffsetCommit does not tell a tool from
 * a consumer.
 */
import { int16, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const FlushGroupRequest = message(
  { name: 'FlushGroupRequest', key: 32_009, versions: [0, 0], flexibleSince: 0 },
  { groupId: string },
)

export const FlushGroupResponse = message(
  { name: 'FlushGroupResponse', key: 32_009, versions: [0, 0], flexibleSince: 0 },
  { errorCode: int16 },
)

export const FlushGroupApi = defineApi(FlushGroupRequest, FlushGroupResponse, {
  refuse: (_, errorCode) => ({ errorCode }),
})
