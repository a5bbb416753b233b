import { describe, expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { BrokerSettings } from '#kafka/metadata'
import { FailureDetector } from './failure-detector.ts'
import { timingOf } from './timing.ts'

const TWO = { id: 2, epoch: 20 }

function timingWith(settings: Readonly<Record<string, number>> = {}) {
  const texts = Object.entries(settings).map(([key, value]) => [key, String(value)] as const)
  return timingOf(new BrokerSettings(new Map(texts)))
}

function start() {
  const world = new World({ seed: 1 })
  const process = world.machine('a').process('node')
  const { clock } = process.io
  const detector = new FailureDetector(clock, timingWith())
  const pause = async (forMs: number): Promise<void> => {
    process.freeze()
    await world.run({ forMs })
    process.thaw()
  }
  /** The state of a peer that has been silent for so long. */
  const after = (silenceMs: number, peerId = 2) =>
    detector.stateOf(peerId, clock.monotonicMs() - silenceMs, 'confirmed')
  return { world, clock, detector, pause, after }
}

test('a healthy node finds a peer dead after 2.15 s, or after three times that on its own', async () => {
  const { world, clock, detector, after } = start()
  await world.run({ forMs: 10_000 })
  expect([1_000, 2_100, 2_200].map((ms) => after(ms))).toEqual(['alive', 'suspect', 'dead'])
  const alone = (ms: number) => detector.stateOf(2, clock.monotonicMs() - ms, 'unconfirmed')
  expect([3_000, 6_400, 6_500].map(alone)).toEqual(['alive', 'suspect', 'dead'])
})

test('a pause of this node is no silence of others, also before its timer has run', async () => {
  const { clock, detector, pause } = start()
  const heardMs = clock.monotonicMs()
  await pause(5_000)
  expect(detector.elapsedExcludingPausesMs(heardMs)).toBeLessThanOrEqual(500)
})

test('slow turns make a node patient until they are over', async () => {
  const { world, detector, pause } = start()
  for (let turn = 0; turn < 30; turn++) {
    await pause(300)
    await world.run({ forMs: 1 })
  }
  expect(detector.timeoutMultiplier).toBeGreaterThan(3)
  await world.run({ forMs: 15_000 })
  expect(detector.timeoutMultiplier).toBe(1)
})

test('a near miss of one peer buys time for all, for a few minutes', async () => {
  const { world, detector, after } = start()
  detector.recordPeerDelay(TWO, 1_500)
  expect([5_900, 6_100].map((ms) => after(ms, 3))).toEqual(['suspect', 'dead'])
  await world.run({ forMs: 120_000 })
  expect(after(2_200, 3)).toBe('dead')
})

test('a peer that was wrongly found dead gets more time alone, until it restarts', () => {
  const { detector, after } = start()
  detector.recordPeerDelay(TWO, 4_000)
  expect([after(8_000), after(9_000), after(2_200, 3)]).toEqual(['suspect', 'dead', 'dead'])
  detector.recordPeerDelay({ ...TWO, epoch: 21 }, 0)
  expect(after(2_200)).toBe('dead')
})

describe('settings', () => {
  test('by default a lease ends before its leader can be fenced', () => {
    expect(timingWith()).toMatchObject({ timeoutMs: 2150, leaseMs: 2000, notes: [] })
  })

  test.each([
    ['failure.detector.timeout.ms', 2150],
    ['broker.heartbeat.interval.ms', 2000],
    ['replica.lag.time.max.ms', 30_000],
    ['replica.fetch.wait.max.ms', 500],
    ['replica.fetch.wait.max.ms', 100],
  ])('%s=%i changes nothing', (key, value) => {
    expect(timingWith({ [key]: value })).toEqual(timingWith())
  })

  test.each([
    ['broker.session.timeout.ms', 9000, { timeoutMs: 9000, detectsFollowerFailures: true }],
    ['broker.session.timeout.ms', 30_000, { timeoutMs: 30_000, detectsFollowerFailures: false }],
    ['broker.heartbeat.interval.ms', 3000, { timeoutMs: 9000, heartbeatMs: 3000 }],
    ['replica.lag.time.max.ms', 60_000, { fencesEarly: true, detectsFollowerFailures: false }],
    ['replica.fetch.wait.max.ms', 5000, { fencesEarly: true, detectsFollowerFailures: false }],
  ])('%s=%i keeps its meaning, and a note names it', (key, value, wanted) => {
    const timing = timingWith({ [key]: value })
    expect(timing).toMatchObject(wanted)
    expect(timing.notes[0]).toContain(`${key}=${value}`)
  })

  test("the detector's own timeout comes before a session that is set", () => {
    const settings = { 'failure.detector.timeout.ms': 5000, 'broker.session.timeout.ms': 30_000 }
    expect(timingWith(settings)).toMatchObject({ timeoutMs: 5000, fencesEarly: true, notes: [] })
  })
})
