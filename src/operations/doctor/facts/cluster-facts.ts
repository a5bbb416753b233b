/**
 * Types of the input of `highwater doctor`'s checks: the state and settings that it has read from a
 * cluster.
 */

import type { SecurityFacts } from '#kafka/security/risks'
import type { Broker, GroupLag, Health, LogDir, Settings, Stalls } from '#client/admin'
import type { Diagnosis } from '#client/groups'
import type { HttpNode, HttpNodes } from '#client/http'
import type { HangingTransaction } from '#client/transactions'
import type { LogStatus } from '#libraries/replicated-log/inspect'
import type { StoreStatus } from '#libraries/replicated-log/inspect/store'
import type { Backup } from '../backup.ts'
import type { PartitionExposure } from '../exposure.ts'
import type { Racks, TopicFacts } from './topic-facts.ts'

export interface BrokerFacts extends Broker {
  /** Null if the broker did not answer. */
  readonly settings: Settings | null
  /** Null if the broker did not answer. The replicas in them are not listed. */
  readonly logDirs: readonly LogDir[] | null
  /** Null: its HTTP port cannot be asked, or it is not a node of Highwater. */
  readonly http: HttpNode | null
}

/** A value that is set through the cluster and changes nothing. */
export interface IneffectiveSetting {
  /** `topic orders`, `broker 1` or `all brokers`. */
  readonly owner: string
  readonly key: string
  readonly reason: string
}

export interface DiagnosedGroup extends Diagnosis {
  readonly group: string
}

/** A missing topic that the brokers cannot create. */
export interface Uncreatable {
  readonly topic: string
  /** Names the topic and the setting. */
  readonly reason: string
  /** A broker has tried lately. */
  readonly isWanted: boolean
  /** The brokers' settings show that it would fail now. */
  readonly lacksBrokers: boolean
}

/** How full a store is, and what waits in it. */
export interface StoreFacts extends Pick<StoreStatus, 'percentFull' | 'isFilling'> {
  readonly store: string
  readonly waits: ReadonlyArray<StoreStatus['waits'][number] & { readonly text: string }>
}

/** The input of the doctor's checks. */
export interface ClusterFacts {
  readonly health: Health
  readonly stalls: Stalls
  /** The controllers' ids; null if the cluster does not report them. */
  readonly voters: readonly number[] | null
  readonly brokers: readonly BrokerFacts[]
  /** The brokers' HTTP ports, and why some cannot be asked. */
  readonly nodes: HttpNodes
  readonly topics: readonly TopicFacts[]
  /** Of the partitions whose leader answered over HTTP. */
  readonly exposure: readonly PartitionExposure[]
  readonly backup: Backup
  readonly groups: readonly GroupLag[]
  /** The groups that are behind. Missing unless they were watched. */
  readonly diagnosed?: readonly DiagnosedGroup[]
  /** How many each job queue has, by its name. Missing if only the cheap facts were gathered. */
  readonly deadLetters?: ReadonlyMap<string, number>
  /** The replicated logs. Missing if only the cheap facts were gathered. */
  readonly logs?: readonly LogStatus[]
  /** Those of them that are stores. Missing if only the cheap facts were gathered. */
  readonly stores?: readonly StoreFacts[]
  readonly hanging: readonly HangingTransaction[]
  /** The greatest timestamp in each `topic-partition`. Only topics with time-based retention are listed. */
  readonly newestMs: ReadonlyMap<string, number>
  /** Missing if only the cheap facts were gathered. */
  readonly security?: SecurityFacts
  /** Missing if only the cheap facts were gathered. */
  readonly ineffective?: readonly IneffectiveSetting[]
  /** Missing if only the cheap facts were gathered. */
  readonly uncreatable?: readonly Uncreatable[]
  /** The wall clock of the machine that runs the checks. */
  readonly nowMs: number
  /** What could not be looked at, and why. */
  readonly unknown: readonly string[]
}

export function racksOf({ brokers }: { readonly brokers: readonly Broker[] }): Racks {
  return new Map(brokers.map(({ id, rack }) => [id, rack]))
}
