import type { Broker, GroupLag, Health, LogDir, Settings } from '../client/admin/index.ts'
import type { HttpNode } from '../client/http/index.ts'
import type { Racks, TopicFacts } from './topic-facts.ts'

export interface BrokerFacts extends Broker {
  /** Null: it cannot be asked. */
  readonly settings: Settings | null
  /** Null: as above. */
  readonly logDirs: readonly LogDir[] | null
  /** Null: its HTTP port cannot be asked, or it is not a node of Highwater. */
  readonly http: HttpNode | null
}

/** All that the doctor looks at. */
export interface ClusterFacts {
  readonly health: Health
  /** Null: the cluster does not tell. */
  readonly voters: readonly number[] | null
  readonly brokers: readonly BrokerFacts[]
  readonly topics: readonly TopicFacts[]
  readonly groups: readonly GroupLag[]
  /** The greatest timestamps, in milliseconds, by `topic-partition`; those that the doctor has no use for are missing. */
  readonly newestMs: ReadonlyMap<string, number>
  /** The time of day here. */
  readonly nowMs: number
  /** What could not be looked at, and why. */
  readonly unknown: readonly string[]
}

export function racksOf({ brokers }: Pick<ClusterFacts, 'brokers'>): Racks {
  return new Map(brokers.map(({ id, rack }) => [id, rack]))
}
