import { BrokerSettings } from '#kafka/metadata'
import type { ClusterImage } from '#kafka/metadata'
import { FailureDetector, timingOf } from '#broker/liveness'
import { ManualClock } from '../images.fixture.ts'
import { BrokerSessions } from './sessions.ts'

/** Sessions with a clock of their own, at a controller that is no broker. */
export class TestSessions extends BrokerSessions {
  readonly clock: ManualClock
  /** When each node last fetched the metadata log. */
  readonly fetchedMs: Map<number, number>

  constructor(cluster: ClusterImage, settings: Readonly<Record<string, string>> = {}) {
    const clock = new ManualClock()
    const fetchedMs = new Map<number, number>()
    const timing = timingOf(new BrokerSettings(new Map(Object.entries(settings))))
    const detector = new FailureDetector(clock, timing)
    super({ clock, detector, fetchedMs: (id) => fetchedMs.get(id) ?? -Infinity }, cluster)
    this.clock = clock
    this.fetchedMs = fetchedMs
  }

  /** A heartbeat that is answered at once. */
  beat(id: number, epoch = id * 10): void {
    this.onHeartbeat({ id, epoch }, 1)
    this.onHeartbeatAnswered({ id, epoch })
  }

  /** Lets time pass, in which the `beating` brokers send heartbeats. Returns the dead ones. */
  deadWithin(forMs: number, beating: readonly number[] = []): number[] {
    const dead: number[] = []
    for (let passedMs = 0; passedMs < forMs; passedMs += 100) {
      this.clock.advance(100)
      for (const id of beating) this.beat(id)
      dead.push(...(this.expire().deaths?.dead.map(({ id }) => id) ?? []))
    }
    return dead
  }
}
