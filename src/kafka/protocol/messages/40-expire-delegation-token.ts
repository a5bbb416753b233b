/**
 * Request and response schemas of ExpireDelegationToken, which makes a delegation token expire
 * sooner, or at once.
 *
 * - Version 1 is the oldest served.
 * - Version 2 switches to the flexible encoding.
 */
import { bytes, field, int16, int32, int64, message } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const ExpireDelegationTokenRequest = message(
  { name: 'ExpireDelegationTokenRequest', key: 40, versions: [1, 2], flexibleSince: 2 },
  {
    hmac: bytes,
    expiryTimePeriodMs: int64,
  },
)

export const ExpireDelegationTokenResponse = message(
  { name: 'ExpireDelegationTokenResponse', key: 40, versions: [1, 2], flexibleSince: 2 },
  {
    errorCode: int16,
    expiryTimestampMs: int64,
    throttleTimeMs: field(int32),
  },
)

export const ExpireDelegationTokenApi = defineApi(
  ExpireDelegationTokenRequest,
  ExpireDelegationTokenResponse,
  {
    listeners: ['broker', 'controller'],
    refuse: (_request, errorCode) => ({ errorCode, expiryTimestampMs: 0 }),
  },
)
