import { expect, test } from 'vitest'
import { apis, ProduceResponse } from '../../protocol/index.ts'
import { errorResponse } from './error-response.ts'

test('the error response of every API can be encoded in every version', () => {
  for (const { name, response, versions } of apis.values()) {
    const draft = errorResponse(response.shape, { some: [{ more: [{ last: [{}] }] }] }, 34)
    expect(JSON.stringify(draft), name).toContain('rrorCode":34')
    for (let version = versions[0]; version <= versions[1]; version++) {
      expect(() => response.toBuffer(version, draft), `${name} ${version}`).not.toThrow()
    }
  }
})

test("it repeats the request's topics and partitions", () => {
  const request = { topicData: [{ name: 'a', partitionData: [{ index: 7 }] }] }
  expect(errorResponse(ProduceResponse.shape, request, 34)).toMatchObject({
    responses: [{ name: 'a', partitionResponses: [{ index: 7, errorCode: 34 }] }],
  })
})
