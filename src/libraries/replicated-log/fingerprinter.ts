/**
 * Stores the fingerprints (checksums of the state at an offset) of a running instance, and keeps
 * the fingerprints of other instances from which its state differs.
 */
import { randomUuid } from '#foundation/base'
import { LogError } from '#storage/log'
import { binds, fingerprintOf, FingerprintTimer, RUNNING } from '#libraries/state-machine'
import type { AppliedState, SnapshotEncoder } from '#libraries/state-machine'
import type { LogStorage } from './storage/open.ts'

export class Fingerprinter {
  readonly timer: FingerprintTimer
  readonly #storage: LogStorage
  readonly #applied: AppliedState

  constructor(storage: LogStorage, applied: AppliedState, encoder: SnapshotEncoder) {
    this.#storage = storage
    this.#applied = applied
    const { clock, entropy } = storage.records.client.io
    let instance: string | undefined
    this.timer = new FingerprintTimer(applied, encoder, clock, (it) => {
      instance ??= randomUuid((size) => entropy.randomBytes(size))
      return storage.fingerprints.write({ ...it, fingerprint: RUNNING, instance, fields: [] })
    })
  }

  /** Keeps the evidence of a difference that the replay has found. Rejects with LogError DIVERGED. */
  async afterReplay(): Promise<void> {
    const { fingerprints, retention, report, commitPermission } = this.#storage
    const difference = this.#applied.check?.afterReplay('opening')
    if (difference) fingerprints.keepEarlier()
    if (difference !== 'closed' || commitPermission.refusal !== null) return
    await retention.holdForDispute().catch((error: unknown) => {
      if (!(error instanceof LogError)) throw error
      const message = `Instances may still trim the log, despite their dispute: ${error.message}`
      report({ level: 'error', event: 'log.machine.differs', message })
    })
  }

  /** Call it when the machine has opened. */
  async start(): Promise<void> {
    const applied = this.#applied
    const { definition, check, lastSnapshot } = applied
    if (definition.builtIn !== null || check === null) return
    this.timer.start()
    const hasUnchecked = check.stored !== null || lastSnapshot.offset > 0
    if (binds(check.stored, definition) || !hasUnchecked) return
    // The checks begin with this one. If it is not stored, a later one does that.
    await this.#storage.fingerprints.write(fingerprintOf(applied)).catch((error: unknown) => {
      if (!(error instanceof LogError)) throw error
    })
  }
}
