/**
 * Request and response schemas of JoinGroup, which adds a member to a group of the classic
 * protocol. The response waits until the rebalance has gathered all members.
 *
 * - Version 1 adds the rebalance timeout. Version 0 uses the session timeout for it.
 * - Version 4 first refuses a new member with MEMBER_ID_REQUIRED, and gives it the member id to
 *   retry with (KIP-394).
 * - Version 5 adds static members (KIP-345).
 * - Version 6 switches to the flexible encoding.
 * - Version 7 adds the protocol type to the response, whose protocol name is null after an error
 *   (KIP-559).
 * - Version 8 adds the member's reason for joining (KIP-800).
 * - Version 9 can tell the group's leader to skip the assignment (KIP-814).
 */
import {
  array,
  bool,
  bytes,
  field,
  int16,
  int32,
  message,
  nullable,
  string,
  text,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const JoinGroupRequest = message(
  { name: 'JoinGroupRequest', key: 11, versions: [0, 9], flexibleSince: 6 },
  {
    groupId: string,
    sessionTimeoutMs: int32,
    rebalanceTimeoutMs: field(int32, { since: 1, default: -1 }),
    /** Empty when the member is new. */
    memberId: string,
    groupInstanceId: field(nullable(string), { since: 5, default: null }),
    protocolType: string,
    /** In order of preference. */
    protocols: array({ name: string, metadata: bytes }),
    reason: field(nullable(text), { since: 8, default: null }),
  },
)

export const JoinGroupResponse = message(
  { name: 'JoinGroupResponse', key: 11, versions: [0, 9], flexibleSince: 6 },
  {
    throttleTimeMs: field(int32, { since: 2 }),
    errorCode: int16,
    generationId: field(int32, { default: -1 }),
    protocolType: field(nullable(string), { since: 7, default: null }),
    protocolName: nullable(string, 7),
    leader: string,
    skipAssignment: field(bool, { since: 9 }),
    memberId: string,
    /** Only the leader gets them. */
    members: array({
      memberId: string,
      groupInstanceId: field(nullable(string), { since: 5, default: null }),
      metadata: bytes,
    }),
  },
)

export const JoinGroupApi = defineApi(JoinGroupRequest, JoinGroupResponse, {
  refuse: (_request, errorCode) => ({
    errorCode,
    protocolName: '',
    leader: '',
    memberId: '',
    members: [],
  }),
})
