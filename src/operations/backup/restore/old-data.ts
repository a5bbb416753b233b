/**
 * Handles the data that a directory held before a restore. The old data moves into a subfolder of
 * the same directory, because a mounted volume offers no other place.
 */
import { DiskError, sleep } from '#foundation/io'
import { BEFORE_RESTORE_PREFIX, META_PROPERTIES } from '#storage/log'
import { dataIn, inspect, lockDirectory } from './directories.ts'
import { RestoreError } from './error.ts'
import type { RestoreDeps } from './plan.ts'

/** Kubernetes starts the restore while the node stops, for which the chart gives it two minutes. */
const LOCK_WAIT_MS = 150_000
const LOCK_RETRY_MS = 500

/** Its methods fail with DiskError. */
export class OldData {
  readonly path: string
  /** While the directory has this and no `meta.properties`, no node formats it. */
  readonly folder: string
  readonly #deps: RestoreDeps
  readonly #clusterId: string

  /** @param clusterId the new cluster's */
  constructor(deps: RestoreDeps, path: string, clusterId: string) {
    this.path = path
    this.folder = `${path}/${BEFORE_RESTORE_PREFIX}${clusterId}`
    this.#deps = deps
    this.#clusterId = clusterId
  }

  /** True if the directory holds anything but the work of this restore. */
  isInTheWay(): boolean {
    try {
      const marker = inspect(this.#deps.disk, this.path)
      return marker !== null && marker.clusterId !== this.#clusterId
    } catch (error) {
      if (error instanceof RestoreError) return true
      throw error
    }
  }

  isKept(): boolean {
    return this.#keptNames().length > 0
  }

  /** Goes on where an interrupted call has stopped. Rejects with RestoreError too. */
  async moveAside(onNote: (message: string) => void): Promise<void> {
    const { path, folder } = this
    const { disk } = this.#deps
    const unlock = await this.#lock(onNote)
    try {
      if (!this.isInTheWay()) return
      const names = dataIn(disk, path)
      if (names.some((name) => disk.exists(`${folder}/${name}`))) {
        throw new RestoreError(
          'NOT_EMPTY',
          `Cannot move the data of ${path} aside: ${folder} holds that of an earlier attempt. Make a new id with --prepare`,
        )
      }
      disk.makeDirectory(folder)
      await disk.syncDirectory(path)
      // Without its identity, no node starts on the half that a crash leaves.
      await this.#move(names.filter((name) => name === META_PROPERTIES))
      await this.#move(names.filter((name) => name !== META_PROPERTIES))
    } finally {
      unlock()
    }
  }

  /** Leaves the empty folder. */
  async delete(): Promise<void> {
    for (const name of this.#keptNames())
      await this.#deps.disk.removeAsync(`${this.folder}/${name}`)
  }

  /** Call it when the restore is complete. */
  removeFolder(): Promise<void> {
    return this.#deps.disk.removeAsync(this.folder)
  }

  #keptNames(): string[] {
    const { disk } = this.#deps
    return disk.exists(this.folder) ? disk.list(this.folder).map(({ name }) => name) : []
  }

  async #move(names: readonly string[]): Promise<void> {
    const { path, folder } = this
    const { disk } = this.#deps
    for (const name of names) await disk.renameAsync(`${path}/${name}`, `${folder}/${name}`)
    // No test can see this flush alone: the simulated disk stores a rename with either of its
    // directories. POSIX does not promise that.
    await disk.syncDirectory(folder)
    // No test can see this flush alone, for the same reason.
    await disk.syncDirectory(path)
  }

  async #lock(onNote: (message: string) => void): Promise<() => void> {
    const { clock, disk } = this.#deps
    for (let waitedMs = 0; ; waitedMs += LOCK_RETRY_MS) {
      try {
        return await lockDirectory(disk, this.path)
      } catch (error) {
        const isLocked = error instanceof DiskError && error.code === 'LOCKED'
        if (!isLocked || waitedMs >= LOCK_WAIT_MS) throw error
      }
      if (waitedMs === 0) onNote(`Waiting for the node that uses ${this.path} to stop`)
      await sleep(clock, LOCK_RETRY_MS)
    }
  }
}
