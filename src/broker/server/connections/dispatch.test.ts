import { beforeEach, describe, expect, test } from 'vitest'
import { TimeSliceScheduler } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { encodeRequest, ListOffsetsApi, ListOffsetsRequest } from '#kafka/protocol'
import { Admission } from '../admission/admission.ts'
import { allowEveryone } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { ConnectionContext } from '../handler.ts'
import { RequestMetrics } from '../metrics/request-metrics.ts'
import { skipMemoryReservation } from '../response-sizes.ts'
import type { Broker } from '../services.ts'
import { Dispatcher } from './dispatch.ts'

let rounds: Array<() => void> = []
/** How far the clock advances each time it is read. */
let tickMs = 0
let nowMs = 0
const clock: Clock = {
  monotonicMs: () => (nowMs += tickMs),
  wallMs: () => 0,
  after: () => ({ cancel: () => {} }),
  soon: (callback) => rounds.push(callback),
}
const services = { io: { clock } } as unknown as Broker
const metrics = new RequestMetrics({ register: () => () => {}, all: () => [] })

/** One round of the loop; its promises have settled when this resolves. */
async function round(): Promise<void> {
  const callbacks = rounds
  rounds = []
  for (const callback of callbacks) callback()
  await new Promise((resolve) => setImmediate(resolve))
}

function frame(partitions: number, name: string): Buffer {
  const asked = Array.from({ length: partitions }, (_, partitionIndex) => ({
    partitionIndex,
    timestamp: -1,
  }))
  const draft = { replicaId: -1, topics: [{ name, partitions: asked }] }
  const header = { correlationId: 7, clientId: 'test' }
  return Buffer.concat(encodeRequest(ListOffsetsRequest, 7, header, draft)).subarray(4)
}

function dispatch(partitions: number, topic = 't') {
  const log: string[] = []
  const handler = defineHandler(ListOffsetsApi, {
    estimateResponseElements: skipMemoryReservation,
    authorize: allowEveryone,
    handle() {
      log.push('handled')
      return { throttleTimeMs: 0, topics: [] }
    },
  })
  const dispatcher = new Dispatcher(services, [handler], metrics, new Admission(clock, 2 ** 28))
  const origin = {
    scheduler: new TimeSliceScheduler(clock, 'requests'),
    identifyCaller: () => {},
  } as unknown as ConnectionContext
  const { response } = dispatcher.start(frame(partitions, topic), origin)
  if (response instanceof Promise) void response.then(() => log.push('answered'))
  else log.push('answered')
  return log
}

beforeEach(() => {
  rounds = []
  tickMs = 0
})

describe('a request', () => {
  test('is handled and answered at once when it is small', () => {
    expect(dispatch(10)).toEqual(['handled', 'answered'])
  })

  test('is read in one step when it is long but has few elements', () => {
    tickMs = 10
    expect(dispatch(10, 't'.repeat(20_000))).toEqual(['handled', 'answered'])
  })

  test('with much in it is decoded, handled and answered in turns of their own', async () => {
    const log = dispatch(5_000)
    const seen: string[] = []
    for (let i = 0; i < 8; i++) {
      seen.push(log.splice(0).join())
      await round()
    }
    expect(seen.filter((text) => text !== '')).toEqual(['handled', 'answered'])
    expect(seen[0]).toBe('')
  })

  test('that takes longer than a turn to read is read in several', async () => {
    tickMs = 0.01
    const log = dispatch(5_000)
    let turns = 0
    for (; log.length === 0; turns++) await round()
    // A turn lasts 8 ms, and an element takes 0.01 ms.
    expect(turns).toBeGreaterThan(5)
    expect(turns).toBeLessThan(10)
  })
})
