/** Simulated requests take no time, so here a handler moves the clock by hand. */
import { expect, test } from 'vitest'
import { MetricRegistry, Yielder } from '#foundation/io'
import type { Clock, TimeSliceSource } from '#foundation/io'
import * as m from '#kafka/protocol'
import { anonymousSession } from '#kafka/security'
import { Admission } from '../../src/broker/server/admission/admission.ts'
import { allowEveryone } from '../../src/broker/server/authorization.ts'
import { Dispatcher } from '../../src/broker/server/connections/dispatch.ts'
import { defineHandler } from '../../src/broker/server/handler.ts'
import type { ConnectionContext } from '../../src/broker/server/handler.ts'
import { RequestMetrics } from '../../src/broker/server/metrics/request-metrics.ts'
import { Throttle } from '../../src/broker/server/quotas/throttle.ts'
import type { Broker } from '../../src/broker/server/services.ts'
import { entryOf, ledgerOf } from './entries.fixture.ts'

let nowMs = 0
const clock: Clock = {
  monotonicMs: () => nowMs,
  wallMs: () => 0,
  after: () => ({ cancel: () => {} }),
  soon: () => {},
}
const session = anonymousSession('PLAINTEXT', '127.0.0.1')

/** Serves one request of a client that has a tenth of the loop, and has saved up 1,000 ms. */
async function serve(work: (yielder: Yielder) => unknown, version = 1) {
  const handler = defineHandler(m.ListGroupsApi, {
    authorize: allowEveryone,
    async handle(_broker, _request, { scheduler }) {
      await work(new Yielder(scheduler))
      return { errorCode: 0, groups: [] }
    },
  })
  const ledger = ledgerOf([entryOf({ user: 'ANONYMOUS' }, 'request_percentage', 10)])
  const services = { io: { clock } } as Broker
  const dispatcher = new Dispatcher(
    services,
    [handler],
    new RequestMetrics(new MetricRegistry()),
    new Admission(clock, 2 ** 28),
    ledger,
  )
  const throttle = new Throttle(clock, () => {})
  const scheduler: TimeSliceSource = {
    hasTimeLeft: () => true,
    wait: (resume) => void setImmediate(resume),
  }
  const frame = unframed(
    m.encodeRequest(m.ListGroupsRequest, version, { correlationId: 1, clientId: 'a' }, {}),
  )
  const sent = await dispatcher.start(frame, {
    session,
    scheduler,
    throttle,
    identifyCaller: () => {},
  } as unknown as ConnectionContext).response
  const { throttleTimeMs } = m.decodeResponse(
    m.ListGroupsResponse,
    version,
    m.openResponse(unframed(sent ?? [])),
  )
  return { throttleTimeMs, isHeld: () => throttle.mustDelay(session, frame.readInt16BE(0)) }
}

const unframed = (parts: readonly Buffer[]): Buffer => Buffer.concat(parts).subarray(4)

test.each([
  [1_050, 500],
  [9_000, 1_000],
])('%i ms of work stop the connection for %i ms', async (workMs, delayMs) => {
  const { throttleTimeMs, isHeld } = await serve(() => (nowMs += workMs))
  expect(throttleTimeMs).toBe(delayMs)
  nowMs += delayMs - 1
  expect(isHeld()).toBe(true)
  nowMs += 1
  expect(isHeld()).toBe(false)
})

test('work in later turns counts, and waiting does not', async () => {
  const { throttleTimeMs } = await serve(async (pace) => {
    for (let step = 0; step < 2; step++) {
      setImmediate(() => (nowMs += 60_000))
      await pace.yieldUntilTimeLeft()
      await pace.map([510, 0], (workMs) => (nowMs += workMs))
    }
  })
  expect(throttleTimeMs).toBe(200)
})

test('a client is stopped even if its version has no field for the delay', async () => {
  const { throttleTimeMs, isHeld } = await serve(() => (nowMs += 2_000), 0)
  expect([throttleTimeMs, isHeld()]).toEqual([0, true])
})
