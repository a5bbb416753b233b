import { describe, expect, test } from 'vitest'
import type { Clock } from './clock.ts'
import { TimeSlice, Yielder, TimeSliceScheduler } from './time-slices.ts'

/** Time passes when the test says so, and macrotasks run one after the other. */
class Loop implements Clock {
  nowMs = 0
  sleptMs = 0
  #soon: Array<() => void> = []
  get soonCount(): number {
    return this.#soon.length
  }
  idleMs(): number {
    return this.sleptMs
  }
  monotonicMs(): number {
    return this.nowMs
  }
  wallMs(): number {
    return 0
  }
  after(): { cancel(): void } {
    return { cancel: () => {} }
  }
  soon(callback: () => void): void {
    this.#soon.push(callback)
  }
  /** One round of the loop; its promises have settled when this resolves. */
  async round(): Promise<void> {
    const callbacks = this.#soon
    this.#soon = []
    for (const callback of callbacks) callback()
    await new Promise((resolve) => setImmediate(resolve))
  }
}

describe('Turns', () => {
  test('are over after some milliseconds, and begin again with the rounds of the loop', async () => {
    const loop = new Loop()
    const scheduler = new TimeSliceScheduler(loop, 'requests')
    expect(scheduler.hasTimeLeft()).toBe(true)
    loop.nowMs += 7
    expect(scheduler.hasTimeLeft()).toBe(true)
    loop.nowMs += 2
    expect(scheduler.hasTimeLeft()).toBe(false)
    await loop.round()
    expect(scheduler.hasTimeLeft()).toBe(false)
    await loop.round()
    expect(scheduler.hasTimeLeft()).toBe(true)
  })

  test('give followers half as much time as other work has made them wait', async () => {
    const loop = new Loop()
    const scheduler = new TimeSliceScheduler(loop, 'replication')
    let servedCount = 0
    const serve = (): void => {
      servedCount += 1
      loop.nowMs += 10
    }
    for (let count = 0; count < 20; count++) scheduler.wait(serve)
    loop.nowMs += 108
    await loop.round()
    await loop.round()
    expect(servedCount).toBe(5)
  })

  test('cost no macrotask for brief work after the loop was idle, and still limit long work', () => {
    const loop = new Loop()
    const scheduler = new TimeSliceScheduler(loop, 'requests')
    for (let request = 0; request < 100; request++) {
      loop.sleptMs += 1
      loop.nowMs += 1.2
      expect([scheduler.hasTimeLeft(), scheduler.hasTimeLeft()]).toEqual([true, true])
    }
    expect(loop.soonCount).toBe(0)
    const startedMs = loop.nowMs
    while (scheduler.hasTimeLeft() && loop.nowMs < startedMs + 100) loop.nowMs += 0.25
    expect(loop.nowMs - startedMs).toBeCloseTo(8.5)
  })

  test('go to those who wait, in order, as many as there is time for', async () => {
    const loop = new Loop()
    const scheduler = new TimeSliceScheduler(loop, 'requests')
    const ran: string[] = []
    const wait = (name: string): void =>
      scheduler.wait(() => {
        ran.push(name)
        loop.nowMs += 5
        if (ran.length < 4) wait(`${name}'`)
      })
    for (const name of ['a', 'b', 'c']) wait(name)
    await loop.round()
    await loop.round()
    expect(ran).toEqual(['a', 'b'])
    await loop.round()
    // `c` has had no turn, so it goes before requests that want a second one.
    expect(ran).toEqual(['a', 'b', 'c', "a'"])
  })
})

describe('Turns.do', () => {
  /** Every piece of work takes two milliseconds. */
  function setup() {
    const loop = new Loop()
    const done: number[] = []
    const work = (id: number) => (): void => {
      done.push(id)
      loop.nowMs += 2
    }
    return { loop, scheduler: new TimeSliceScheduler(loop, 'urgent'), done, work }
  }

  test('runs work at once while the turn has time left, then in later turns, in order', async () => {
    const { loop, scheduler, done, work } = setup()
    for (let id = 0; id < 8; id++) scheduler.do(work(id))
    await loop.round()
    expect(done).toEqual([0, 1, 2])
    await loop.round()
    expect(done).toEqual([0, 1, 2, 3, 4, 5])
    await loop.round()
    expect(done).toEqual([0, 1, 2, 3, 4, 5, 6, 7])
    await loop.round()
    scheduler.do(work(8))
    expect(done).toHaveLength(9)
  })

  test('does not let new work overtake waiting work, although there is time', async () => {
    const { loop, scheduler, done, work } = setup()
    for (let id = 0; id < 3; id++) scheduler.do(work(id))
    scheduler.do(() => scheduler.do(work(4)))
    scheduler.do(work(3))
    await loop.round()
    await loop.round()
    scheduler.do(work(5))
    await loop.round()
    expect(done).toEqual([0, 1, 2, 3, 4, 5])
  })

  test('runs all remaining work at once on request', async () => {
    const { loop, scheduler, done, work } = setup()
    for (let id = 0; id < 8; id++) scheduler.do(work(id))
    scheduler.finish()
    expect(done).toHaveLength(8)
    await loop.round()
    await loop.round()
    expect(done).toHaveLength(8)
  })
})

describe('Budget', () => {
  test('is spent when its time is over, and full again after a rest', async () => {
    const loop = new Loop()
    const budget = new TimeSlice(loop, 'background')
    loop.nowMs += 1
    expect(budget.isSpent()).toBe(false)
    loop.nowMs += 1
    expect(budget.isSpent()).toBe(true)
    const rested = budget.yield()
    loop.nowMs += 100
    await Promise.all([loop.round(), rested])
    expect(budget.isSpent()).toBe(false)
  })

  test('makes background work yield although the clock stands still', () => {
    const budget = new TimeSlice(new Loop(), 'background')
    const spent = Array.from({ length: 2_000 }, () => budget.isSpent())
    expect(spent.indexOf(true)).toBe(999)
  })
})

describe('Yielder', () => {
  test('lets every request take its first step, and shares the rest of the turns', async () => {
    const loop = new Loop()
    const scheduler = new TimeSliceScheduler(loop, 'requests')
    const steps: string[] = []
    expect(scheduler.hasTimeLeft()).toBe(true)
    const work = (name: string): Promise<string[]> =>
      new Yielder(scheduler).map([1, 2, 3], (item) => {
        steps.push(`${name}${item}`)
        loop.nowMs += 40
        return `${name}${item}`
      })
    const [a, b] = [work('a'), work('b')]
    expect(steps).toEqual(['a1', 'b1'])
    await loop.round()
    await loop.round()
    // Both were woken, but there was time for only one.
    expect(steps).toEqual(['a1', 'b1', 'a2'])
    for (let i = 0; i < 3; i++) await loop.round()
    expect(steps).toEqual(['a1', 'b1', 'a2', 'b2', 'a3', 'b3'])
    expect(await a).toEqual(['a1', 'a2', 'a3'])
    expect(await b).toEqual(['b1', 'b2', 'b3'])
  })

  test('spreads steps over as many turns as they need, and throws what they throw', async () => {
    const loop = new Loop()
    const scheduler = new TimeSliceScheduler(loop, 'requests')
    let done = 0
    function* steps(count: number): Generator<void, string, void> {
      for (; done < count; done++) {
        loop.nowMs += 3
        yield
      }
      if (count > 7) throw new Error('too many')
      return 'end'
    }
    expect(new Yielder(scheduler).finish(steps(2))).toBe('end')
    const end = new Yielder(scheduler).finish(steps(7))
    const seen: number[] = []
    for (let i = 0; i < 5; i++) {
      seen.push(done)
      await loop.round()
    }
    expect(seen).toEqual([3, 3, 6, 7, 7])
    expect(await end).toBe('end')
    done = 0
    const failed = expect(new Yielder(scheduler).finish(steps(8))).rejects.toThrow('too many')
    for (let i = 0; i < 5; i++) await loop.round()
    await failed
  })

  test.each(['map', 'finish', 'turn'] as const)(
    '%s gets its turn among callers that use up every turn as soon as they are resumed',
    async (how) => {
      const loop = new Loop()
      const scheduler = new TimeSliceScheduler(loop, 'requests')
      const hog = (): void => {
        loop.nowMs += 50
        scheduler.wait(hog)
      }
      for (let count = 0; count < 3; count++) scheduler.wait(hog)
      loop.nowMs += 50
      const yielder = new Yielder(scheduler)
      const ways = {
        map: () => yielder.map([1, 2, 3], String),
        finish: () => yielder.finish([undefined, undefined].values()),
        turn: () => yielder.yieldUntilTimeLeft(),
      }
      let isDone = false
      void Promise.resolve(ways[how]()).then(() => (isDone = true))
      // Two rounds end the first turn, each of the others has one, and one is lost to them.
      for (let count = 0; count < 6; count++) await loop.round()
      expect(isDone).toBe(true)
    },
  )

  test('costs nothing while there is time', async () => {
    const loop = new Loop()
    const yielder = new Yielder(new TimeSliceScheduler(loop, 'requests'))
    expect(await yielder.map([1, 2], (item) => Promise.resolve(item * 2))).toEqual([2, 4])
  })
})
