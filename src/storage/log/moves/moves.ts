/**
 * Schedules the moves of logs between the log dirs of a node (AlterReplicaLogDirs, KIP-113). A
 * partition has at most one move at a time. As in Kafka, a move copies the log into a "future"
 * replica in the target log dir.
 */
import { partitionName, present } from '#foundation/base'
import type { TopicPartition, Uuid } from '#foundation/base'
import type { LogRegistry } from '../dirs/catalog.ts'
import type { LogDir } from '../dirs/log-dir.ts'
import type { StoredLog } from '../dirs/stored-log.ts'
import { LogError } from '../errors.ts'
import type { FutureLog, MoveSettings } from '../manager-options.ts'
import { KeyedQueue } from '../tasks/keyed-queue.ts'
import { removeFutureDir, tryToRemoveFutureDir } from './future-copy.ts'
import type { MoveLeftoverDir } from './move-dir-registry.ts'
import { Move } from './move.ts'
import type { MoveContext } from './move.ts'

interface ScheduledMove {
  readonly move: Move
  /** Starts the queued move. */
  readonly start: () => void
  /** Resolves when the move has completed, or was aborted and has cleaned up. */
  readonly ended: Promise<void>
}

export class LogDirMoves {
  /**
   * Called when a log has moved. The callback must report the new log dir to the controller, and
   * then call {@link confirm}.
   */
  onMoved: (log: StoredLog) => void = () => {}
  /** The registry of this node's logs, open or not, by partition name. */
  readonly #catalog: LogRegistry
  readonly #dirs: readonly LogDir[]
  readonly #settings: () => MoveSettings
  readonly #moveContext: MoveContext
  readonly #requestQueue = new KeyedQueue()
  readonly #movesByPartition = new Map<string, ScheduledMove>()
  readonly #queuedMoves = new Set<ScheduledMove>()
  #isStopped = false

  constructor(catalog: LogRegistry, dirs: readonly LogDir[], settings: () => MoveSettings) {
    this.#catalog = catalog
    this.#dirs = dirs
    this.#settings = settings
    this.#moveContext = {
      catalog,
      bytesPerSecond: () => settings().bytesPerSecond / this.#runningCount,
      onMoved: (storedLog) => this.onMoved(storedLog),
    }
    catalog.onLogRemoved = ({ name }) => this.#interrupt(name, 'cancel')
  }

  /** The future replicas of the running and the queued moves. */
  futureLogs(): FutureLog[] {
    return [...this.#movesByPartition.values()].flatMap(({ move }) => move.future ?? [])
  }

  /**
   * Starts moving a log to `logDir`, and cancels any move of that log to another log dir. If the
   * log is in `logDir` already, only cancels. Resolves once the future directory is durable, so
   * that a restart would resume the move.
   *
   * Rejects with LogError NOT_FOUND (no such log dir), CLOSED (no such log), FAILED, NO_SPACE or
   * INVALID (the directory name is taken or too long).
   */
  async request(topicPartition: TopicPartition, logDir: string): Promise<void> {
    const target = this.#dirAt(logDir)
    const name = partitionName(topicPartition)
    await this.#requestQueue.run(name, () => this.#startMove(name, target))
  }

  /** Chooses the log dir of a log that does not exist yet. Throws LogError NOT_FOUND. */
  setPreferredLogDir(topicPartition: TopicPartition, logDir: string): void {
    this.#catalog.setPreferredLogDir(partitionName(topicPartition), this.#dirAt(logDir))
  }

  /**
   * The moved logs whose new log dir the controller has not acknowledged yet (see {@link confirm}).
   */
  logsAwaitingControllerAck(): StoredLog[] {
    return this.#catalog.moveDirs
      .movedPartitionNames()
      .flatMap((name) => this.#catalog.get(name) ?? [])
  }

  /**
   * Call it when the controller has recorded that the log is in this log dir, or when the directory
   * assignment no longer has to be reported. Removes the directories that the log's moves have left
   * behind. Never rejects.
   */
  confirm(topicPartition: TopicPartition, directoryId: Uuid | null): Promise<void> {
    return this.#catalog.removeMoveLeftovers(topicPartition, directoryId)
  }

  /**
   * Called after startup. Removes the leftover directories of completed or aborted moves, and
   * restarts the moves that a shutdown or crash of Highwater or Apache Kafka has interrupted.
   */
  resume(): void {
    for (const futureDir of this.#catalog.moveDirs.takeObsoleteFutureDirs()) {
      void this.#requestQueue.run(futureDir.name, async () => {
        if (!this.#isStopped) await tryToRemoveFutureDir(this.#catalog, futureDir)
      })
    }
    for (const futureDir of this.#catalog.moveDirs.takeInterruptedFutureDirs()) {
      const resumed = this.#requestQueue.run(futureDir.name, () => this.#resume(futureDir))
      resumed.catch((error: unknown) => {
        if (!(error instanceof LogError)) throw error
        if (error.code === 'CLOSED') return
        const message = `Cannot resume moving ${futureDir.name} to ${futureDir.dir.path}: ${error.message}`
        futureDir.dir.telemetry.log('warn', 'log.move.failed', message, {
          partition: futureDir.name,
        })
      })
    }
  }

  /** Cancels the moves from and to a failed log dir. */
  cancelMovesOfDir(dir: LogDir): void {
    for (const [name, { move }] of this.#movesByPartition) {
      if (move.target === dir || move.stored.parentDir === dir) this.#interrupt(name, 'cancel')
    }
  }

  /** Interrupts all moves for a shutdown. Resolves when none of them does I/O any more. */
  async stop(): Promise<void> {
    this.#isStopped = true
    for (const name of this.#movesByPartition.keys()) this.#interrupt(name, 'stop')
    await this.#requestQueue.idle()
    await Promise.all([...this.#movesByPartition.values()].map(({ ended }) => ended))
  }

  get #runningCount(): number {
    return this.#movesByPartition.size - this.#queuedMoves.size
  }

  async #resume(futureDir: MoveLeftoverDir): Promise<void> {
    const { name, dir, topicId } = futureDir
    if (this.#isStopped) return
    await removeFutureDir(this.#catalog, futureDir)
    if (topicId !== null && this.#catalog.get(name)?.belongsTo(topicId))
      await this.#startMove(name, dir)
  }

  async #startMove(name: string, target: LogDir): Promise<void> {
    target.health.throwIfFailed()
    const previous = this.#movesByPartition.get(name)
    if (previous?.move.target === target && !previous.move.isInterrupted) return
    this.#interrupt(name, 'cancel')
    await previous?.ended
    const storedLog = this.#catalog.get(name)
    if (storedLog?.parentDir === target) return
    if (storedLog === null || this.#isStopped) {
      throw new LogError('CLOSED', `Cannot move ${name}: this node does not serve it`)
    }
    const move = new Move(this.#moveContext, storedLog, await storedLog.open(), target)
    await move.begin(present(storedLog.topicId ?? undefined, 'an open replica has a topic id'))
    this.#enqueue(move)
    if (this.#isStopped) this.#interrupt(name, 'stop')
    else if (this.#catalog.get(name) !== storedLog) this.#interrupt(name, 'cancel')
  }

  #enqueue(move: Move): void {
    const { name } = move.stored
    const { promise: started, resolve: start } = Promise.withResolvers<void>()
    const ended = started.then(async () => {
      await move.run()
      this.#movesByPartition.delete(name)
      this.#startQueuedMoves()
    })
    const entry = { move, start, ended }
    this.#movesByPartition.set(name, entry)
    this.#queuedMoves.add(entry)
    this.#startQueuedMoves()
  }

  #startQueuedMoves(): void {
    for (const entry of this.#queuedMoves) {
      if (this.#runningCount >= this.#settings().concurrentMovesMax) return
      this.#queuedMoves.delete(entry)
      entry.start()
    }
  }

  #interrupt(name: string, reason: 'cancel' | 'stop'): void {
    const entry = this.#movesByPartition.get(name)
    if (entry === undefined) return
    entry.move.interrupt(reason)
    // An interrupted move only cleans up, so it need not wait in the queue.
    this.#queuedMoves.delete(entry)
    entry.start()
  }

  /** The log dir at `path`, unless it holds only the metadata log. Throws LogError NOT_FOUND. */
  #dirAt(path: string): LogDir {
    const dir = this.#dirs.find((candidate) => candidate.path === path && candidate.holdsPartitions)
    if (dir !== undefined) return dir
    throw new LogError(
      'NOT_FOUND',
      `Cannot move a replica to ${path}: it is not one of the log dirs`,
    )
  }
}
