/**
 * `startBackup`, which continuously copies an open embedded log's durable records and snapshots to
 * an archive in an object store. Implements {@link Backup}, which documents the members.
 */
import { inMicrotask } from '#foundation/io'
import type { ObjectStore, Timer } from '#foundation/io'
import type { Log } from '#libraries/embedded-log'
import {
  BACKUP_STATE_FILE,
  LOG_INTERNALS,
  snapshotOffsetOf,
} from '#libraries/embedded-log/directory'
import type { LogInternals } from '#libraries/embedded-log/directory'
import { ArchiveError, Archiver } from '#storage/archive'
import type { Ancestry, ArchiverEvent } from '#storage/archive'
import { backupPointOf, call, keyOf, openBackupStore, tell } from './calls.ts'
import type { Backup, BackupOptions, BackupPoint, BackupStatus } from './contracts.ts'
import { BackupError, invalid } from './errors.ts'
import { loadLineage, saveLineage } from './lineage.ts'
import type { Lineage } from './lineage.ts'
import { LogSource } from './log-source.ts'
import { checkOptionsOf } from './options.ts'

const DEFAULTS = { intervalMs: 10_000, retentionMs: 7 * 86_400_000, closeMs: 30_000 }
const CHECK_INTERVAL_MS = { min: 10, default: 7 * 86_400_000 }
const INTERVAL_MS = { min: 10, max: 86_400_000 }
const RETENTION_MS_MIN = 1_000
/** A call to a folder has no timeout, so a round that is this late counts as failing. */
const HANG_MS = 60_000

const backedUp = new WeakSet<Log>()

/**
 * Keeps an archive of an open log's durable records and snapshots. It does not wait for the store,
 * whose failures show in {@link Backup.status} and as events, and never hold up the log.
 *
 * Rejects with BackupError INVALID, BUSY, CLOSED, DAMAGED, DISK.
 */
export function startBackup(log: Log, options: BackupOptions): Promise<Backup> {
  return call(async () => {
    const inside = (log as { [LOG_INTERNALS]?: LogInternals } | undefined)?.[LOG_INTERNALS]
    if (inside === undefined) {
      throw invalid('log', 'something else', 'what openLog of this version of Highwater returns')
    }
    const refusal = `Cannot start a backup of ${log.path}`
    if (inside.state() === 'closed') throw new BackupError('CLOSED', `${refusal}: it is closed`)
    if (backedUp.has(log)) throw new BackupError('BUSY', `${refusal}: it has one already`)
    checkOptionsOf('startBackup', options)
    const settings = settingsOf(options)
    backedUp.add(log)
    let store: ObjectStore | undefined
    try {
      store = await openBackupStore(options)
      const lineage = await loadLineage(inside.io, log.path)
      return new RunningBackup({ log, inside, store, lineage, settings, options })
    } catch (error) {
      store?.close()
      backedUp.delete(log)
      throw error
    }
  })
}

function settingsOf(options: BackupOptions) {
  const { intervalMs = DEFAULTS.intervalMs, retentionMs = DEFAULTS.retentionMs } = options
  const { min, max } = INTERVAL_MS
  if (!(typeof intervalMs === 'number' && intervalMs >= min && intervalMs <= max)) {
    throw invalid('intervalMs', intervalMs, `${min} to ${max}`)
  }
  if (!(typeof retentionMs === 'number' && retentionMs >= RETENTION_MS_MIN)) {
    throw invalid('retentionMs', retentionMs, `at least ${RETENTION_MS_MIN}, or Infinity`)
  }
  const { checkIntervalMs = CHECK_INTERVAL_MS.default } = options
  if (!(typeof checkIntervalMs === 'number' && checkIntervalMs >= CHECK_INTERVAL_MS.min)) {
    const wanted = `at least ${CHECK_INTERVAL_MS.min}, or Infinity`
    throw invalid('checkIntervalMs', checkIntervalMs, wanted)
  }
  return { intervalMs, retentionMs, checkIntervalMs, key: keyOf(options) }
}

interface Parts {
  readonly log: Log
  readonly inside: LogInternals
  readonly store: ObjectStore
  readonly lineage: Lineage
  readonly settings: ReturnType<typeof settingsOf>
  readonly options: BackupOptions
}

class RunningBackup implements Backup {
  readonly #parts: Parts
  readonly #source: LogSource
  readonly #archiver: Archiver
  #closing: Promise<void> | null = null
  /** An outage is told once, and so is its end. */
  #isFailing = false
  #lineage: Lineage
  #saving: Promise<void> = Promise.resolve()
  #watchTimer: Timer | null = null

  constructor(parts: Parts) {
    const { log, inside, store, lineage, settings } = parts
    this.#parts = parts
    this.#lineage = lineage
    this.#source = new LogSource(log.path, inside, this.#ancestry())
    this.#archiver = new Archiver(inside.io, store, this.#source, {
      ...settings,
      id: lineage.archive,
      kind: 'log',
      isBegun: () => this.#lineage.begunAt.includes(store.url),
      onBegun: () => this.#save({ begunAt: [...this.#lineage.begunAt, store.url] }),
      onEvent: (event) => this.#onEvent(event),
    })
    this.#archiver.start()
    this.#watch()
  }

  get archive(): string {
    return this.#archiver.status.line?.identity.id ?? this.#lineage.archive
  }

  status(): BackupStatus {
    const { line, point, gaps, holes: _, ...rest } = this.#archiver.status
    return {
      ...rest,
      otherArchives: line?.others ?? [],
      point: point === null ? null : backupPointOf(point),
      gaps: gaps.map(({ offset, offsetEnd, noticedMs }) => ({ offset, offsetEnd, noticedMs })),
    }
  }

  archiveNow(): Promise<BackupPoint> {
    return call(async () => {
      await this.#parts.log.flush()
      return backupPointOf(await this.#archiver.archiveNow())
    })
  }

  async close(options: { readonly timeoutMs?: number } = {}): Promise<void> {
    checkOptionsOf('close', options)
    const { timeoutMs = DEFAULTS.closeMs } = options
    if (!(timeoutMs >= 0)) throw invalid('timeoutMs', timeoutMs, 'a number of at least 0')
    return (this.#closing ??= this.#close(timeoutMs))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(timeoutMs: number): Promise<void> {
    try {
      if (timeoutMs > 0) await this.#archiveWithin(timeoutMs)
    } finally {
      await this.#stop()
    }
  }

  #archiveWithin(timeoutMs: number): Promise<unknown> {
    const { log, inside } = this.#parts
    const refusal = `Cannot write a last point of ${log.path}`
    if (inside.state() === 'closed') {
      throw new BackupError('CLOSED', `${refusal}: close the backup before the log`)
    }
    return new Promise((resolve, reject) => {
      const timer = inside.io.clock.after(timeoutMs, () => {
        const { troubles } = this.#archiver.status
        const message = [`${refusal} within ${timeoutMs} ms.`, ...troubles].join(' ')
        reject(new BackupError('UNAVAILABLE', message))
      })
      this.archiveNow()
        .finally(() => timer.cancel())
        .then(resolve, reject)
    })
  }

  async #stop(): Promise<void> {
    this.#watchTimer?.cancel()
    await this.#archiver.stop()
    // The directory may have another owner next. The archiver has reported a failure of this write.
    await this.#saving.catch(() => {})
    this.#parts.store.close()
    backedUp.delete(this.#parts.log)
  }

  /** Ends the backup of a log that was closed, and tells when points begin or cease to fail. */
  #watch(): void {
    const { log, inside, settings } = this.#parts
    const { troubles, ageMs } = this.#archiver.status
    if (inside.state() === 'closed') return void this.#stop()
    this.#watchTimer = inside.io.clock.after(settings.intervalMs, () => this.#watch())
    if (troubles.length > 0 && ageMs > 3 * settings.intervalMs) this.#fails(troubles.join(' '))
    else if (ageMs > 3 * settings.intervalMs + HANG_MS) this.#fails('The store does not answer.')
    if (troubles.length > 0 || ageMs > 3 * settings.intervalMs || !this.#isFailing) return
    this.#isFailing = false
    this.#tell('info', 'backup.resumed', `The backup of ${log.path} is current again`)
  }

  #ancestry(): Ancestry {
    const { url } = this.#parts.store
    return {
      // An archive may have been moved here from another URL.
      stamps: async () =>
        [this.#lineage.stamps[url] ?? [], ...Object.values(this.#lineage.stamps)].flat(),
      keep: async (stamps) => {
        await this.#save({ stamps: { ...this.#lineage.stamps, [url]: stamps } })
        return true
      },
      // A point without a stamp is continued for as long as the log has its last batch.
      compare: async () => null,
    }
  }

  async #save(change: Partial<Lineage>): Promise<void> {
    const { log, inside } = this.#parts
    const lineage = { ...this.#lineage, ...change }
    // Another process may own the directory of a closed log.
    if (inside.state() === 'closed') throw new ArchiveError('CLOSED', `${log.path} is closed`)
    await (this.#saving = saveLineage(inside.io, log.path, lineage))
    this.#lineage = lineage
  }

  #onEvent(event: ArchiverEvent): void {
    const { path } = this.#parts.log
    if (event.kind === 'warning') this.#tell('warn', 'backup.warning', event.message)
    if (event.kind === 'fork') this.#tell('error', 'backup.forked', `${path}: ${event.message}`)
    if (event.kind === 'point' && event.point.isExact) this.#source.noteArchived()
    if (event.kind === 'damage') {
      const message = `${event.message}. The backup copies again what ${path} still has`
      this.#tell('error', 'backup.damaged', message)
    }
    if (event.kind === 'gap' && event.isHole) {
      const { offset, offsetEnd } = event.gap
      const message = `The backup lacks the offsets ${offset} to ${offsetEnd - 1}, which are damaged in ${path}`
      this.#tell('error', 'backup.gap', message)
    } else if (event.kind === 'gap') {
      const { offset, offsetEnd } = event.gap
      const message = `${path} removed the offsets ${offset} to ${offsetEnd - 1} before they were archived`
      // A program that truncates behind its snapshots does this all the time, and loses no state.
      const files = [...(this.#archiver.status.point?.files.keys() ?? [])]
      const isCovered = files.some((name) => snapshotOffsetOf(name) !== null)
      this.#tell(isCovered ? 'info' : 'warn', 'backup.gap', message)
    }
    if (event.kind === 'failure') {
      const { error } = event
      const isLost = error instanceof ArchiveError && error.code === 'NO_ARCHIVE'
      const advice = isLost ? `. To begin a new archive, delete ${path}/${BACKUP_STATE_FILE}` : ''
      this.#fails(error.message + advice)
    }
  }

  #fails(reason: string): void {
    if (this.#isFailing) return
    this.#isFailing = true
    this.#tell(
      'error',
      'backup.failing',
      `The backup of ${this.#parts.log.path} is behind. ${reason}`,
    )
  }

  #tell(level: 'info' | 'warn' | 'error', event: string, message: string): void {
    // In a step of its own, so that a listener that throws does not stop the archiver.
    inMicrotask(() => tell(this.#parts.options, { level, event, message }))
  }
}
