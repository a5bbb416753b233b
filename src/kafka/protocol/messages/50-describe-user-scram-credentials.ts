/**
 * Request and response schemas of DescribeUserScramCredentials, which lists the SCRAM mechanisms of
 * users, but never their secrets (KIP-554).
 */
import { array, field, int16, int32, int8, message, nullable, string, text } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const DescribeUserScramCredentialsRequest = message(
  { name: 'DescribeUserScramCredentialsRequest', key: 50, versions: [0, 0], flexibleSince: 0 },
  {
    users: nullable(array({ name: string })),
  },
)

export const DescribeUserScramCredentialsResponse = message(
  { name: 'DescribeUserScramCredentialsResponse', key: 50, versions: [0, 0], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    errorMessage: nullable(text),
    results: array({
      user: string,
      errorCode: int16,
      errorMessage: nullable(text),
      credentialInfos: array({ mechanism: int8, iterations: int32 }),
    }),
  },
)

export const DescribeUserScramCredentialsApi = defineApi(
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
  {
    listeners: ['broker', 'controller'],
    refuse: ({ users }, errorCode, errorMessage) => ({
      errorCode,
      errorMessage,
      results: (users ?? []).map(({ name }) => ({
        user: name,
        errorCode,
        errorMessage,
        credentialInfos: [],
      })),
    }),
  },
)
