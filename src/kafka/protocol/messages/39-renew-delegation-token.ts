/**
 * Request and response schemas of RenewDelegationToken, which postpones the expiry of a delegation
 * token.
 *
 * - Version 1 is the oldest served.
 * - Version 2 switches to the flexible encoding.
 */
import { bytes, field, int16, int32, int64, message } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const RenewDelegationTokenRequest = message(
  { name: 'RenewDelegationTokenRequest', key: 39, versions: [1, 2], flexibleSince: 2 },
  {
    hmac: bytes,
    renewPeriodMs: int64,
  },
)

export const RenewDelegationTokenResponse = message(
  { name: 'RenewDelegationTokenResponse', key: 39, versions: [1, 2], flexibleSince: 2 },
  {
    errorCode: int16,
    expiryTimestampMs: int64,
    throttleTimeMs: field(int32),
  },
)

export const RenewDelegationTokenApi = defineApi(
  RenewDelegationTokenRequest,
  RenewDelegationTokenResponse,
  {
    listeners: ['broker', 'controller'],
    refuse: (_request, errorCode) => ({ errorCode, expiryTimestampMs: 0 }),
  },
)
