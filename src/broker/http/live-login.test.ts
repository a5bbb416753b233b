import { expect, it } from 'vitest'
import { nodeClock } from '#foundation/io'
import { whileAdmitted } from './routes.ts'

it('ends a live stream when its user is no longer admitted', async () => {
  let nowMs = 0
  const clock = { ...nodeClock, monotonicMs: () => (nowMs += 5_000) }
  const verdicts = [true, true, false, true]
  const events = new Response(
    ReadableStream.from(['a', 'b', 'c', 'd'].map((it) => Buffer.from(it))),
  )
  const check = () => Promise.resolve(verdicts.shift() === true)
  expect(await whileAdmitted(events, check, clock).text()).toBe('ab')
})
