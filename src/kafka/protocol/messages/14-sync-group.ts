/**
 * Request and response schemas of SyncGroup, which takes a classic group's assignment from its
 * leader, and gives each member its share.
 *
 * - Version 3 adds static members (KIP-345).
 * - Version 4 switches to the flexible encoding.
 * - Version 5 adds the protocol type and name, which both broker and client check (KIP-559).
 */
import { array, bytes, field, int16, int32, message, nullable, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const SyncGroupRequest = message(
  { name: 'SyncGroupRequest', key: 14, versions: [0, 5], flexibleSince: 4 },
  {
    groupId: string,
    generationId: int32,
    memberId: string,
    groupInstanceId: field(nullable(string), { since: 3, default: null }),
    protocolType: field(nullable(string), { since: 5, default: null }),
    protocolName: field(nullable(string), { since: 5, default: null }),
    /** Only the leader sends them. */
    assignments: array({ memberId: string, assignment: bytes }),
  },
)

export const SyncGroupResponse = message(
  { name: 'SyncGroupResponse', key: 14, versions: [0, 5], flexibleSince: 4 },
  {
    throttleTimeMs: field(int32, { since: 1 }),
    errorCode: int16,
    protocolType: field(nullable(string), { since: 5, default: null }),
    protocolName: field(nullable(string), { since: 5, default: null }),
    assignment: bytes,
  },
)

export const SyncGroupApi = defineApi(SyncGroupRequest, SyncGroupResponse, {
  refuse: (_request, errorCode) => ({ errorCode, assignment: Buffer.alloc(0) }),
})
