/**
 * The file operations that swap segments, with Apache Kafka's file names
 * (LocalLog.replaceSegments), so that Highwater and Kafka can each recover a swap that the other
 * began.
 *
 * New segments are written as `.cleaned` files, renamed to `.swap` (`commit`), and then take the
 * place of the old ones (`complete`). After a crash, recovery does this:
 *
 * 1. It removes each `.swap` file at or above the offset of the lowest `.cleaned` file, and all
 *    `.cleaned` files. So the commit point is the rename of the lowest file, which comes last.
 * 2. If `.log.swap` files remain, it treats all files with final names in their offset range as old
 *    ones, and calls `complete`. To keep recovery from taking a new file for an old one, `complete`
 *    renames the `.log` files in ascending order, and the indexes after them.
 *
 * A power cut may keep any subset of unsynced changes, so an fsync follows each step that the next
 * one relies on. All methods reject with DiskError.
 */
import { DiskError, sleep } from '#foundation/io'
import type { LogDirContext } from '../log-state.ts'
import {
  CLEANED_SUFFIX,
  LOG_SUFFIX,
  offsetFileName,
  SEGMENT_SUFFIXES,
  SWAP_SUFFIX,
} from '../names.ts'

/**
 * A rename that fails with ENOSPC, or a directory fsync that fails with EMFILE, is retried for 30
 * seconds.
 */
const RETRIES_MAX = 300
const RETRY_BACKOFF_MS = 100

export class SwapFiles {
  readonly #env: Pick<LogDirContext, 'disk' | 'clock'>
  readonly #path: string

  /** @param path the partition's directory */
  constructor(env: Pick<LogDirContext, 'disk' | 'clock'>, path: string) {
    this.#env = env
    this.#path = path
  }

  /**
   * Renames the `.cleaned` files to `.swap`.
   *
   * @param names the final names of the fsynced `.cleaned` files, beginning with the `.log` file of
   *   the lowest segment
   */
  async commit(names: readonly string[]): Promise<void> {
    for (const [index, name] of [...names.entries()].toReversed()) {
      if (index === 0) await this.syncDirectory()
      await this.#rename(name + CLEANED_SUFFIX, name + SWAP_SUFFIX)
    }
    await this.syncDirectory()
  }

  /**
   * Removes the old segments, and gives the `.swap` files their final names. Recovery repeats this
   * after a crash.
   *
   * @param oldBaseOffsets the base offsets of the segments to remove
   */
  async complete(names: readonly string[], oldBaseOffsets: readonly number[]): Promise<void> {
    await this.remove(
      oldBaseOffsets.flatMap((offset) =>
        SEGMENT_SUFFIXES.map((suffix) => offsetFileName(offset, suffix)),
      ),
    )
    for (const name of names.filter((fileName) => fileName.endsWith(LOG_SUFFIX)).sort()) {
      await this.#rename(name + SWAP_SUFFIX, name)
      await this.syncDirectory()
    }
    for (const name of names.filter((fileName) => !fileName.endsWith(LOG_SUFFIX))) {
      await this.#rename(name + SWAP_SUFFIX, name)
    }
    await this.syncDirectory()
  }

  /** Removes the files, ignoring missing ones, and fsyncs the directory. */
  async remove(names: readonly string[]): Promise<void> {
    for (const name of names) await this.#env.disk.removeAsync(`${this.#path}/${name}`)
    await this.syncDirectory()
  }

  syncDirectory(): Promise<void> {
    return this.#retry('TOO_MANY_FILES', () => this.#env.disk.syncDirectory(this.#path))
  }

  #rename(from: string, to: string): Promise<void> {
    const path = this.#path
    return this.#retry('NO_SPACE', () =>
      this.#env.disk.renameAsync(`${path}/${from}`, `${path}/${to}`),
    )
  }

  async #retry(code: DiskError['code'], step: () => Promise<void>): Promise<void> {
    for (let retries = 0; ; retries++) {
      try {
        return await step()
      } catch (error) {
        if (!(error instanceof DiskError) || error.code !== code || retries === RETRIES_MAX)
          throw error
      }
      await sleep(this.#env.clock, RETRY_BACKOFF_MS)
    }
  }
}
