/**
 * Types of the options and the report of a restore into the directories of a new cluster's nodes.
 */

import type { BrokerSettings } from '#kafka/metadata'
import type { FormatFlags, FormatNode } from '#broker/quorum'
import type { DamageOptions, MissingRange } from '../damage.ts'

/** A node of the new cluster, as `readRestoreNode` makes it from a configuration. */
export interface RestoreTarget extends FormatNode {
  /** It is configured without roles and voters: a cluster of one. */
  readonly standsAlone: boolean
  readonly settings: BrokerSettings
  /** The machines of `cluster.join`, each with its controller's `host:port`. */
  readonly members: ReadonlyArray<{ readonly id: number; readonly controller: string }>
}

export interface NewBroker {
  readonly id: number
  /** Default: the rack that the broker with this id had at the point. */
  readonly rack?: string | null
}

/** Who the first voters of a dynamic quorum are, as for `format`. */
export type VoterFlags = Partial<
  Pick<FormatFlags, 'standalone' | 'noInitialControllers' | 'initialControllers'>
>

export interface RestoreOptions extends VoterFlags, DamageOptions {
  /** Default: that of an earlier attempt in these directories, else the newest. */
  readonly pointId?: string | undefined
  /** Takes the newest point at or before this time. */
  readonly timeMs?: number | undefined
  readonly mayBeInexact?: boolean | undefined
  /** What the first node's restore has made. It fits only that point, brokers, retention and damage. */
  readonly clusterId?: string | undefined
  /** Without a `clusterId`: the UUID that the new one begins like. Default: `restore-…`. */
  readonly idBeginning?: string | undefined
  /** All brokers of the new cluster. Default: see `defaultBrokers`. */
  readonly brokers?: readonly NewBroker[] | undefined
  readonly suspendsRetention?: boolean | undefined
  /** Checks and plans, and leaves the directories alone. */
  readonly isDryRun?: boolean | undefined
  /** For a dry run: plans as if the directories were empty. */
  readonly assumesEmpty?: boolean | undefined
  /** Called before the first write. */
  readonly onPlan?: (report: RestoreReport) => void | Promise<void>
  /** `sizeBytes` more of {@link RestoreReport.sizeBytes} are written, or were found written. */
  readonly onProgress?: (sizeBytes: number) => void
}

export interface RestoreReport {
  readonly archiveId: string
  readonly point: {
    readonly id: string
    readonly timeMs: number
    readonly isExact: boolean
    readonly completeUntilMs: number | null
  }
  /** The new cluster's. */
  readonly clusterId: string
  readonly brokers: ReadonlyArray<Required<NewBroker>>
  /** Of the whole cluster. */
  readonly topicCount: number
  readonly partitionCount: number
  /** What these nodes read from the archive. */
  readonly sizeBytes: number
  readonly directories: readonly string[]
  /** What an earlier run of this restore has left in the directories. */
  readonly found: 'nothing' | 'unfinished' | 'finished'
  /** It goes on from the records that an unfinished run has written. */
  readonly isResumed: boolean
  /** What `skipDamaged` leaves out, in the whole cluster. */
  readonly missing: readonly MissingRange[]
  /** The other nodes' `skipDamaged`, unless it is empty. */
  readonly damagedPacks: readonly string[]
  /** Whole sentences. */
  readonly warnings: readonly string[]
}

export function isBroker({ standsAlone, settings }: RestoreTarget): boolean {
  return standsAlone || settings.get('process.roles')?.includes('broker') === true
}
