/**
 * Request and response schemas of AlterUserScramCredentials, which sets and removes SCRAM
 * credentials. The client salts the passwords (KIP-554).
 */
import {
  array,
  bytes,
  field,
  int16,
  int32,
  int8,
  message,
  nullable,
  string,
  text,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const AlterUserScramCredentialsRequest = message(
  { name: 'AlterUserScramCredentialsRequest', key: 51, versions: [0, 0], flexibleSince: 0 },
  {
    deletions: array({ name: string, mechanism: int8 }),
    upsertions: array({
      name: string,
      mechanism: int8,
      iterations: int32,
      salt: bytes,
      saltedPassword: bytes,
    }),
  },
)

export const AlterUserScramCredentialsResponse = message(
  { name: 'AlterUserScramCredentialsResponse', key: 51, versions: [0, 0], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    results: array({
      user: string,
      errorCode: int16,
      errorMessage: nullable(text),
    }),
  },
)

export const AlterUserScramCredentialsApi = defineApi(
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
  {
    listeners: ['broker', 'controller'],
    refuse: ({ deletions, upsertions }, errorCode, errorMessage) => {
      const users = new Set([...deletions, ...upsertions].map(({ name }) => name))
      return { results: Array.from(users, (user) => ({ user, errorCode, errorMessage })) }
    },
  },
)
