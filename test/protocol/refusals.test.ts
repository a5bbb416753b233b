/** `refuse` of every API, in every version. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Reader } from '#kafka/codec'
import type { Shape, Type } from '#kafka/codec'
import { apis, errorCodes, ProduceApi } from '#kafka/protocol'
import type { Api } from '#kafka/protocol'
import { byDepth } from '../harness/depth.ts'
import { arbitraryMessage } from './arbitrary.fixture.ts'

const CODE = errorCodes.NOT_COORDINATOR

const everyVersion = [...apis.values()].flatMap((api) => {
  const [first, last] = api.request.versions
  return Array.from({ length: last - first + 1 }, (_, index) => ({ api, version: first + index }))
})

/** The error codes that a client reads in the refusal, other than 0. */
function codesIn(api: Api, version: number, request: unknown, message?: string): number[] {
  const bytes = api.response.toBuffer(version, api.refuse(request, CODE, message))
  const text = JSON.stringify(api.response.decode(new Reader(bytes), version))
  return Array.from(text.matchAll(/rrorCode":(-?[1-9]\d*)/g), ([, code]) => Number(code))
}

/** A message with one element in every array. */
function sampleOf(shape: Shape): unknown {
  const valueOf = ({ element, fields, initial, kind }: Type): unknown => {
    if (element !== undefined) return [valueOf(element)]
    if (fields !== undefined) return sampleOf(fields)
    return kind === 'string' ? 'x' : initial
  }
  return Object.fromEntries(
    Object.entries(shape).map(([name, it]) => [name, valueOf('options' in it ? it.type : it)]),
  )
}

test('the refusal of any request can be encoded, and has no other error code', async () => {
  for (const { api, version } of everyVersion) {
    const requests = await fc.sample(arbitraryMessage(api.request, version), {
      numRuns: byDepth(5, 5, 20),
    })
    const codes = requests.flatMap((request) => codesIn(api, version, request, 'why'))
    expect(
      codes.filter((code) => code !== CODE),
      `${api.name} ${version}`,
    ).toEqual([])
  }
})

test('a refusal carries the code wherever the response has a place for it', () => {
  const silent = everyVersion.filter(({ api, version }) => {
    const bytes = api.request.toBuffer(version, sampleOf(api.request.shape))
    return !codesIn(api, version, api.request.decode(new Reader(bytes), version)).includes(CODE)
  })
  expect(silent.map(({ api, version }) => `${api.name} ${version}`)).toEqual([
    'DescribeLogDirs 1',
    'DescribeLogDirs 2',
  ])
})

test("a refusal repeats the request's topics and partitions", () => {
  const topicData = [{ name: 'a', topicId: '', partitionData: [{ index: 7, records: null }] }]
  const request = { transactionalId: null, acks: 1, timeoutMs: 0, topicData }
  expect(ProduceApi.refuse(request, CODE)).toMatchObject({
    responses: [{ name: 'a', partitionResponses: [{ index: 7, errorCode: CODE }] }],
  })
})
