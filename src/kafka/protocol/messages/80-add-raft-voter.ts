/**
 * Request and response schemas of AddRaftVoter, which adds a controller to the KRaft voters
 * (KIP-853).
 *
 * Version 1 lets the caller choose whether the response waits until the change is committed.
 */
import {
  array,
  bool,
  field,
  int16,
  int32,
  message,
  nullable,
  string,
  text,
  uint16,
  uuid,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const AddRaftVoterRequest = message(
  { name: 'AddRaftVoterRequest', key: 80, versions: [0, 1], flexibleSince: 0 },
  {
    clusterId: nullable(string),
    timeoutMs: int32,
    voterId: int32,
    voterDirectoryId: uuid,
    listeners: array({ name: string, host: string, port: uint16 }),
    ackWhenCommitted: field(bool, { since: 1, default: true }),
  },
)

export const AddRaftVoterResponse = message(
  { name: 'AddRaftVoterResponse', key: 80, versions: [0, 1], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    errorMessage: nullable(text),
  },
)

export const AddRaftVoterApi = defineApi(AddRaftVoterRequest, AddRaftVoterResponse, {
  listeners: ['broker', 'controller'],
  refuse: (_request, errorCode, errorMessage) => ({ errorCode, errorMessage }),
})
