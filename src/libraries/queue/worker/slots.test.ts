import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { ConcurrencySlots } from './slots.ts'

/** A session that always wants jobs, and that acts only when it is awake. */
class Session {
  lastFetchHadJobs = false
  isLongPolling = false
  isAwake = true
  reserved = 0
  turns = 0

  interrupt(): void {
    this.isLongPolling = false
  }

  wake(): void {
    this.isAwake = true
  }
}

class Model {
  readonly slots: ConcurrencySlots
  readonly sessions: Session[]
  running = 0

  constructor(total: number, sessionCount: number) {
    this.slots = new ConcurrencySlots(total)
    this.sessions = Array.from({ length: sessionCount }, () => new Session())
    for (const session of this.sessions) this.slots.join(session)
  }

  get used(): number {
    return this.sessions.reduce((sum, { reserved }) => sum + reserved, this.running)
  }

  /** Ends the session's fetch with up to so many jobs, or begins one. */
  step(session: Session, jobsMax: number): void {
    if (session.reserved > 0) {
      const found = Math.min(jobsMax, session.reserved)
      this.slots.release(session.reserved - found)
      this.running += found
      Object.assign(session, { reserved: 0, lastFetchHadJobs: found > 0, isAwake: true })
    } else if (session.isAwake) {
      session.isAwake = false
      session.reserved = this.slots.reserve(session)?.count ?? 0
      if (session.reserved > 0) session.turns += 1
    }
  }

  endJob(): void {
    if (this.running === 0) return
    this.running -= 1
    this.slots.release(1)
  }
}

const ACTIONS = ['step', 'step', 'step', 'end', 'withdraw', 'close', 'open'] as const
const scripts = fc.array(fc.tuple(fc.constantFrom(...ACTIONS), fc.nat(), fc.nat(8)), {
  size: 'medium',
})
const counts = fc.integer({ min: 1, max: 5 })

it('Slots never reserves more than the concurrency, and starves no session', async () => {
  await fc.assert(
    fc.property(counts, counts, scripts, (total, sessionCount, script) => {
      const model = new Model(total, sessionCount)
      const { slots, sessions } = model
      for (const [action, index, jobsMax] of script) {
        const session = sessions[index % sessionCount] as Session
        if (action === 'step') model.step(session, jobsMax)
        else if (action === 'end') model.endJob()
        else if (action !== 'withdraw') slots.setFetchingEnabled(action === 'open')
        else {
          slots.stopWaiting(session)
          session.wake()
        }
        expect(model.used).toBeLessThanOrEqual(total)
      }
      slots.setFetchingEnabled(true)
      for (const session of sessions) session.turns = 0
      // Every leader has a backlog, and the first session is always the first to ask.
      for (let round = 0; round < 10 * sessionCount; round++) {
        for (const session of sessions) model.step(session, total)
        while (model.running > 0) model.endJob()
      }
      expect(Math.min(...sessions.map(({ turns }) => turns))).toBeGreaterThan(1)
    }),
  )
})

it('Slots reserves nothing while closed, and skips a waiting session that has left', () => {
  const { slots, sessions } = new Model(4, 2)
  const [first, second] = sessions as [Session, Session]
  slots.setFetchingEnabled(false)
  expect([slots.reserve(first), slots.reserve(second)]).toEqual([null, null])
  second.isAwake = false
  slots.setFetchingEnabled(true)
  slots.leave(first)
  expect(second.isAwake).toBe(true)
  expect(slots.reserve(second)).toEqual({ count: 4, mayWait: true, mayLongPoll: true })
})

it('Slots lets no idle session wait with slots that a busy one could use', () => {
  const { slots, sessions } = new Model(4, 2)
  const [idle, busy] = sessions as [Session, Session]
  busy.lastFetchHadJobs = true
  expect(slots.reserve(idle)).toEqual({ count: 2, mayWait: false, mayLongPoll: false })
})
