/**
 * The interface between a broker and its archiver. All arguments and results are plain data, so
 * that they can cross threads.
 */
import type { StoreSettings } from '#foundation/io'
import type { ArchiverReport, ReportedGap } from '#kafka/http-reports'
import type { LocalBroker } from '../source/local-broker.ts'

export interface ArchiverSetup {
  readonly nodeId: number
  readonly clusterId: string
  readonly store: StoreSettings
  readonly key: Uint8Array | undefined
  readonly intervalMs: number
  readonly retentionMs: number
  readonly checkIntervalMs: number
  readonly logDirs: readonly string[]
  readonly isBegun: boolean
}

export interface BrokerSide extends LocalBroker {
  /** Resolves when the cluster knows that the archive was begun, or cannot be told now. */
  noteBegun(): Promise<void>
  emit(event: BackupEvent): Promise<void>
}

export interface ArchiverSide {
  /** @param withEnds a person asks, so the answer rests on a new listing if the store is quick */
  status(withEnds: boolean): Promise<BackupStatus>
  setBegun(isBegun: boolean): Promise<void>
  setRetention(retentionMs: number): Promise<void>
  /** Tries a last point for that long. */
  stop(finalPointMs: number): Promise<void>
}

export interface BackupStatus extends Pick<
  ArchiverReport,
  'line' | 'point' | 'ageMs' | 'troubles' | 'gaps'
> {
  readonly condition: NonNullable<ArchiverReport['condition']>
  readonly checkedAtMs: number | null
  readonly sharesDisk: boolean
  readonly uploadedBytes: number
  readonly requests: number
  readonly failures: number
}

export type BackupEvent =
  /** The archive has an exact point, and there are no troubles. */
  | { readonly kind: 'exact'; readonly pointId: string }
  /** A round has ended without that. */
  | { readonly kind: 'troubles'; readonly troubles: readonly string[] }
  | { readonly kind: 'gap'; readonly gap: ReportedGap }
  /** A new line was begun. */
  | {
      readonly kind: 'fork'
      readonly id: string
      readonly message: string
    }
  | { readonly kind: 'warning' | 'damage'; readonly message: string }

/** An archiver that runs, in a thread or on the broker's loop. */
export interface RunningArchiver {
  readonly peer: ArchiverSide
  /** Resolves with the reason if it ends by itself. */
  readonly ended: Promise<string>
  end(): void
}
