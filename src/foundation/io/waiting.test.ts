import { expect, it } from 'vitest'
import { FakeClock } from '../../broker/coordinators/runtime/fakes.fixture.ts'
import { repeat, Wakeup } from './waiting.ts'

it('calls back at each interval until the callback cancels the timer', async () => {
  const clock = new FakeClock()
  const times: number[] = []
  const timer = repeat(clock, 10, () => {
    times.push(clock.nowMs)
    if (times.length === 3) timer.cancel()
  })
  await clock.advance(100)
  expect(times).toEqual([10, 20, 30])
})

it('a Wakeup loses no wake-up, and counts several before the loop resumes as one', async () => {
  const clock = new FakeClock()
  const wakeup = new Wakeup(clock)
  const times: number[] = []
  const loop = async (): Promise<void> => {
    while (times.length < 3) {
      await wakeup.sleep(100)
      times.push(clock.nowMs)
    }
  }
  wakeup.wake()
  void loop()
  await clock.advance(0)
  await clock.advance(10)
  wakeup.wake()
  wakeup.wake()
  await clock.advance(0)
  await clock.advance(200)
  expect(times).toEqual([0, 10, 110])
})
