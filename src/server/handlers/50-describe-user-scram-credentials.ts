/** DescribeUserScramCredentials (50): the mechanisms and iteration counts of users (KIP-554). */
import type { ScramImage } from '../../metadata/index.ts'
import {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
  errorCodes,
} from '../../protocol/index.ts'
import { SCRAM_MECHANISMS } from '../../security/sasl/index.ts'
import type { Draft } from '../../wire/index.ts'
import { defineHandler } from '../handler.ts'

type Result = Draft<typeof DescribeUserScramCredentialsResponse>['results'][number]

export const describeUserScramCredentials = defineHandler(
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
  {
    handle(broker, { users }) {
      const { scram } = broker.image()
      const asked = (users ?? []).map(({ name }) => name)
      const names = asked.length > 0 ? asked : new Set([...scram].map(({ name }) => name).sort())
      const results = new Map<string, Result>()
      for (const user of names) {
        const result = results.has(user)
          ? refuse(user, errorCodes.DUPLICATE_RESOURCE, 'The request names this user twice')
          : describe(scram, user)
        results.set(user, result)
      }
      return { errorCode: errorCodes.NONE, errorMessage: null, results: [...results.values()] }
    },
  },
)

function describe(scram: ScramImage, user: string): Result {
  const credentialInfos = SCRAM_MECHANISMS.flatMap(
    ({ type }) => scram.credential(type, user) ?? [],
  ).map(({ mechanism, iterations }) => ({ mechanism, iterations }))
  if (credentialInfos.length === 0)
    return refuse(user, errorCodes.RESOURCE_NOT_FOUND, 'The user has no SCRAM credential')
  return { user, errorCode: errorCodes.NONE, errorMessage: null, credentialInfos }
}

function refuse(user: string, errorCode: number, errorMessage: string): Result {
  return { user, errorCode, errorMessage, credentialInfos: [] }
}
