/** The delayed deletion of segment files and partition directories. */
import type { AsyncDisk, Clock, Telemetry, Timer } from '#foundation/io'

export interface TrashEnv {
  readonly disk: AsyncDisk
  readonly writer: { whenQueueDrained(): Promise<void> }
  readonly clock: Clock
  readonly telemetry: Telemetry
}

interface PendingRemoval {
  readonly paths: readonly string[]
  /** The paths are directories: remove their contents, but not the directories themselves. */
  readonly onlyContents: boolean
  readonly dueMs: number
  /** Resolves when the log dir's write queue has performed the rename to these paths. */
  readonly renamed: Promise<void>
}

/**
 * Removes files and directories that were renamed for deletion, after `file.delete.delay.ms`, one
 * at a time.
 */
export class Trash {
  readonly #env: TrashEnv
  /** Ordered by `dueMs`, the monotonic time at which the delay expires. */
  readonly #pendingRemovals: PendingRemoval[] = []
  #timer: Timer | null = null
  #removing: Promise<void> | null = null

  constructor(env: TrashEnv) {
    this.#env = env
  }

  scheduleRemoval(paths: readonly string[], delayMs: number, { onlyContents = false } = {}): void {
    const dueMs = this.#env.clock.monotonicMs() + delayMs
    const renamed = this.#env.writer.whenQueueDrained().catch(() => undefined)
    const index = this.#pendingRemovals.findLastIndex((other) => other.dueMs <= dueMs) + 1
    this.#pendingRemovals.splice(index, 0, { paths, onlyContents, dueMs, renamed })
    if (index === 0) this.#schedule()
  }

  /** Removes everything without further delay. */
  async removeAllNow(): Promise<void> {
    for (const item of this.#pendingRemovals.splice(0)) await this.#remove(item)
    await this.#removing
  }

  /** Removes the matching paths without further delay. */
  async removeNow(matches: (path: string) => boolean): Promise<void> {
    for (const item of this.#pendingRemovals.filter(({ paths }) => paths.some(matches)))
      await this.#remove({ ...item, paths: item.paths.filter(matches) })
  }

  /** Stops removing files. The next startup removes those that are left. */
  close(): void {
    this.#timer?.cancel()
    this.#pendingRemovals.length = 0
  }

  #schedule(): void {
    this.#timer?.cancel()
    const [first] = this.#pendingRemovals
    if (first === undefined || this.#removing !== null) return
    const { clock } = this.#env
    this.#timer = clock.after(Math.max(0, first.dueMs - clock.monotonicMs()), () => {
      const item = this.#pendingRemovals.shift()
      if (item === undefined) return
      this.#removing = this.#remove(item).then(() => {
        this.#removing = null
        this.#schedule()
      })
    })
  }

  async #remove({ paths, onlyContents, renamed }: PendingRemoval): Promise<void> {
    const { disk, telemetry } = this.#env
    await renamed
    for (const path of paths) {
      try {
        const targets = onlyContents ? disk.list(path).map(({ name }) => `${path}/${name}`) : [path]
        for (const target of targets) await disk.removeAsync(target)
      } catch (error) {
        telemetry.log('warn', 'log.remove.failed', `Cannot remove ${path}: ${String(error)}`)
      }
    }
  }
}
