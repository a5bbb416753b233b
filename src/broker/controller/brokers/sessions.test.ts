import { describe, expect, it } from 'vitest'
import { INT64_MAX } from '#foundation/base'
import { applyRecords } from '#kafka/metadata'
import { brokerRecord, clusterOf, directoryOf } from '../images.fixture.ts'
import { TestSessions } from './sessions.fixture.ts'

const EIGHT_SECONDS = { 'broker.session.timeout.ms': '8000' }

const ofBroker = (id: number, epoch = id * 10) => ({ id, epoch })

describe('silence, with default settings', () => {
  function heardOnce(): TestSessions {
    const sessions = new TestSessions(clusterOf(3).cluster)
    for (const id of [1, 2, 3]) sessions.beat(id)
    return sessions
  }

  it('ends a session when both heartbeats and fetches have stopped', () => {
    const sessions = heardOnce()
    expect(sessions.deadWithin(1000, [1, 2])).toEqual([])
    sessions.fetchedMs.set(3, sessions.clock.monotonicMs())
    expect([2100, 100].map((ms) => sessions.deadWithin(ms, [1, 2]))).toEqual([[], [3]])
  })

  it('spares a broker whose heartbeat waits for a commit, or that was never heard', () => {
    const sessions = new TestSessions(clusterOf(5).cluster)
    sessions.onHeartbeat(ofBroker(4), 1)
    expect(sessions.deadWithin(8000, [1, 2, 3])).toEqual([])
  })

  it('counts anew while most brokers are late, so that the last one back is not fenced', () => {
    const sessions = heardOnce()
    expect(sessions.deadWithin(4000, [1])).toEqual([])
    expect(sessions.deadWithin(1000, [1, 2])).toEqual([])
  })

  it('may last longer once a heartbeat has been late', () => {
    const sessions = heardOnce()
    sessions.deadWithin(1800, [1, 2])
    sessions.beat(3)
    expect([4500, 1000].map((ms) => sessions.deadWithin(ms, [1, 3]))).toEqual([[], [2]])
  })

  it('is disproved only by a heartbeat that follows a recent answer to the same process', () => {
    const sessions = heardOnce()
    expect(sessions.isAlive(1)).toBe(false)
    sessions.beat(1)
    sessions.beat(2, 21)
    expect([1, 2].map((id) => sessions.isAlive(id))).toEqual([true, false])
    sessions.clock.advance(1200)
    expect(sessions.isAlive(1)).toBe(false)
  })
})

describe('sessions', () => {
  it('starts with a full session for every unfenced broker', () => {
    const { cluster } = applyRecords(clusterOf(3), [brokerRecord(3, { fenced: true })])
    const sessions = new TestSessions(cluster, EIGHT_SECONDS)
    expect([1, 2, 3].map((id) => sessions.isInSession(id, id * 10))).toEqual([true, true, false])
    expect([8000, 100, 15_000].map((ms) => sessions.deadWithin(ms))).toEqual([[], [1, 2], []])
    expect(sessions.isInSession(1, 10)).toBe(false)
  })

  it('ends the session of a silent broker, and only of that incarnation', () => {
    const sessions = new TestSessions(clusterOf(2).cluster, EIGHT_SECONDS)
    sessions.beat(1)
    expect([8000, 12_000].map((ms) => sessions.deadWithin(ms, [2]))).toEqual([[], [1]])
    sessions.beat(1, 55)
    expect([sessions.isInSession(1, 10), sessions.isInSession(1, 55)]).toEqual([false, true])
  })

  it('lets a leaving broker go when the others know', () => {
    const { cluster } = clusterOf(3)
    const sessions = new TestSessions(cluster, EIGHT_SECONDS)
    sessions.onHeartbeat(ofBroker(1), 50)
    sessions.onHeartbeat(ofBroker(2), 60)
    sessions.onHeartbeat(ofBroker(3), 70)
    expect(sessions.lowestActiveOffset(cluster)).toBe(50)
    sessions.beginShutdown(1, 10, 65)
    sessions.beginShutdown(1, 10, 99)
    expect(sessions.shutdownOffset(1)).toBe(65)
    expect(sessions.lowestActiveOffset(cluster)).toBe(60)
    sessions.onHeartbeat(ofBroker(2), 66)
    expect(sessions.lowestActiveOffset(cluster)).toBe(66)
    // A new incarnation is not leaving.
    sessions.onHeartbeat(ofBroker(1, 11), 5)
    expect(sessions.shutdownOffset(1)).toBeNull()
  })

  it('has no lowest offset if no broker is active', () => {
    expect(
      new TestSessions(clusterOf(0).cluster, EIGHT_SECONDS).lowestActiveOffset(
        clusterOf(0).cluster,
      ),
    ).toBe(INT64_MAX)
  })
})

describe('a port that refuses', () => {
  const three = (): TestSessions => new TestSessions(clusterOf(3).cluster, EIGHT_SECONDS)

  it('ends the session at once where a connection had worked, and is told once', () => {
    const sessions = three()
    expect(sessions.onConnectionRefused(ofBroker(1), true)).toMatchObject({ dead: [ofBroker(1)] })
    expect(sessions.isInSession(1, 10)).toBe(false)
    expect(sessions.onConnectionRefused(ofBroker(1), true)).toBeNull()
  })

  it('says nothing where no connection had worked, or of another process', () => {
    const sessions = three()
    expect(sessions.onConnectionRefused(ofBroker(1), false)).toBeNull()
    expect(sessions.onConnectionRefused(ofBroker(1, 9), true)).toBeNull()
    expect(sessions.isInSession(1, 10)).toBe(true)
    expect(sessions.onConnectionRefused(ofBroker(1), true)).not.toBeNull()
  })

  it('does not count again for a process that was heard of all the same', () => {
    const sessions = three()
    sessions.onConnectionRefused(ofBroker(1), true)
    sessions.onHeartbeat(ofBroker(1), 5)
    for (let report = 0; report < 5; report++) {
      expect(sessions.onConnectionRefused(ofBroker(1), true)).toBeNull()
    }
    expect(sessions.isInSession(1, 10)).toBe(true)
    // Missing heartbeats still end its session.
    expect(sessions.deadWithin(9000)).toContain(1)
    // For the broker's next process, a refused connection counts again.
    sessions.onHeartbeat(ofBroker(1, 55), 9)
    expect(sessions.onConnectionRefused(ofBroker(1, 55), true)).toMatchObject({
      dead: [ofBroker(1, 55)],
    })
  })
})

describe('the roll', () => {
  const directories = [directoryOf(2)]

  /** @param missed the broker that is waited for */
  function calling(missed = 0): TestSessions {
    const sessions = new TestSessions(clusterOf(3).cluster, EIGHT_SECONDS)
    sessions.startRollCall((dead, returned) => dead.has(missed) && !returned.has(missed))
    return sessions
  }

  it('ends when every broker is known as alive or dead, and reports the dead together', () => {
    const sessions = calling()
    expect(sessions.onHeartbeat(ofBroker(1), 5)).toBeNull()
    expect(sessions.onRestarted(ofBroker(2), directories)).toBeNull()
    expect(sessions.hasRollCall).toBe(true)
    // Nobody has had a connection to it since the outage.
    const deaths = sessions.onConnectionRefused(ofBroker(3), false)
    expect(deaths?.dead).toEqual([ofBroker(2), ofBroker(3)])
    expect(deaths?.returned).toEqual(new Map([[2, directories]]))
    expect(sessions.hasRollCall).toBe(false)
    expect([1, 2, 3].map((id) => sessions.isInSession(id, id * 10))).toEqual([true, false, false])
  })

  it('is over without deaths when everybody lives', () => {
    const sessions = calling()
    sessions.onConnectionRefused(ofBroker(1), true)
    for (const id of [1, 2, 3]) expect(sessions.onHeartbeat(ofBroker(id), 5)).toBeNull()
    expect(sessions.hasRollCall).toBe(false)
    expect(sessions.onConnectionRefused(ofBroker(1), true)).toBeNull()
  })

  it('waits at most one session for a missing broker', () => {
    for (const isComing of [true, false]) {
      const sessions = calling(3)
      sessions.onHeartbeat(ofBroker(1), 5)
      sessions.onRestarted(ofBroker(2), directories)
      expect(sessions.onConnectionRefused(ofBroker(3), false)).toBeNull()
      expect(sessions.hasRollCall).toBe(true)
      if (isComing) {
        expect(sessions.onRestarted(ofBroker(3), directories)?.dead).toHaveLength(2)
      } else {
        expect([8000, 100].map((ms) => sessions.deadWithin(ms, [1]))).toEqual([[], [2, 3]])
      }
      expect(sessions.hasRollCall).toBe(false)
    }
  })

  it('treats silent brokers as dead after one session', () => {
    const sessions = calling()
    expect(sessions.deadWithin(9000)).toEqual([1, 2, 3])
    expect(sessions.hasRollCall).toBe(false)
  })

  it('is not called where nobody was alive', () => {
    const sessions = new TestSessions(clusterOf(0).cluster, EIGHT_SECONDS)
    sessions.startRollCall(() => true)
    expect(sessions.hasRollCall).toBe(false)
  })
})
