import { expect, test } from 'vitest'
import {
  decodeResponse,
  DeleteGroupsRequest,
  DeleteGroupsResponse,
  encodeRequest,
  errorCodes,
  openResponse,
} from '#kafka/protocol'
import { illegalStateResponse, decodeAuthRequest } from './sasl-frames.ts'

const withoutSize = (parts: Buffer[]): Buffer => Buffer.concat(parts).subarray(4)

test('another request in the middle of a login gets ILLEGAL_SASL_STATE for each of its items', () => {
  const header = { correlationId: 7, clientId: 'early' }
  const request = encodeRequest(DeleteGroupsRequest, 2, header, { groupsNames: ['a', 'b'] })
  const response = openResponse(
    withoutSize(illegalStateResponse(decodeAuthRequest(withoutSize(request)))),
  )
  const errorCode = errorCodes.ILLEGAL_SASL_STATE
  expect(response.correlationId).toBe(7)
  expect(decodeResponse(DeleteGroupsResponse, 2, response).results).toMatchObject([
    { groupId: 'a', errorCode },
    { groupId: 'b', errorCode },
  ])
})
