/**
 * Chooses the line (one of a source's archives) that the source may continue: the line from whose
 * newest point the source descends. If there is no such line, it begins a new line. No other line
 * is written to or cleaned. README.md explains why this is safe.
 */
import { isoTime } from '#foundation/base'
import type { ObjectStore } from '#foundation/io'
import { ArchiveError, Divergence, isDamage } from '../errors.ts'
import type { Deps } from '../folder.ts'
import { lineId, lineNumbersOf } from '../format/lines.ts'
import type { ForkCause } from '../format/lines.ts'
import { TOKEN_BYTES } from '../format/names.ts'
import { hasStamp, stampOf, stampsToKeep } from '../format/stamps.ts'
import type { Point } from '../point.ts'
import { findLines } from '../reading/find.ts'
import type { Ancestry } from '../source.ts'
import type { Found, WriterOptions } from '../writing/opening.ts'
import { ArchiveWriter } from '../writing/writer.ts'

export interface OpenLine {
  readonly writer: ArchiveWriter
  /** The ids of the source's other lines. */
  readonly others: readonly string[]
  /** Why the source has left those, if this line has no point yet. */
  readonly parting: Divergence | null
}

/** A line without a point, which is anybody's. */
class Vacancy extends Error {}

export class LineFinder {
  readonly #deps: Deps
  readonly #store: ObjectStore
  readonly #ancestry: Ancestry
  /** The lines whose stamps the source holds, although it has been seen to differ from them. */
  readonly #left = new Map<string, Divergence>()
  #writer: ArchiveWriter | null = null

  constructor(deps: Deps, store: ObjectStore, ancestry: Ancestry) {
    this.#deps = deps
    this.#store = store
    this.#ancestry = ancestry
  }

  /** Never opens the line of the last writer again. */
  leave(reason: Divergence): void {
    if (this.#writer !== null) this.#left.set(this.#writer.identity.id, reason)
  }

  /** @param options `id` is the source's, and `mayBegin` concerns its first line */
  async open(options: WriterOptions): Promise<OpenLine> {
    const ids = await findLines(this.#deps, this.#store, options.id)
    const opened = (writer: ArchiveWriter, parting: Divergence | null): OpenLine => {
      this.#writer = writer
      return { writer, parting, others: ids.filter((id) => id !== writer.identity.id).toReversed() }
    }
    let parting: Divergence | null = null
    let number = (lineNumbersOf(options.id, ids)[0] ?? 0) + 1
    for (const id of ids) {
      const outcome = this.#left.get(id) ?? (await this.#continue({ ...options, id }))
      if (outcome instanceof ArchiveWriter) return opened(outcome, null)
      if (outcome instanceof Divergence) parting ??= outcome
      else if (id === ids[0]) number -= 1
    }
    const writer = await ArchiveWriter.open(this.#deps, this.#store, {
      ...options,
      id: lineId(options.id, number),
      mayBegin: options.mayBegin || parting !== null,
      forkCause: parting?.kind,
      vet: (found) => this.#vet(found),
    })
    return opened(writer, parting)
  }

  /**
   * A folder that is unmounted for a moment answers that objects are missing, which looks like
   * another history. So a line is left only if a second look says the same.
   */
  async #continue(options: WriterOptions): Promise<ArchiveWriter | Divergence | Vacancy> {
    const outcome = await this.#look(options)
    return outcome instanceof Divergence ? this.#look(options) : outcome
  }

  async #look(options: WriterOptions): Promise<ArchiveWriter | Divergence | Vacancy> {
    const vet = (found: Found) =>
      found.hasPoints ? this.#vet(found) : Promise.reject(new Vacancy())
    try {
      return await ArchiveWriter.open(this.#deps, this.#store, { ...options, mayBegin: false, vet })
    } catch (error) {
      if (error instanceof Divergence || error instanceof Vacancy) return error
      if (error instanceof ArchiveError && error.code === 'NO_ARCHIVE') return new Vacancy()
      throw error
    }
  }

  /** Rejects with Divergence unless the source descends from what the line holds. */
  async #vet({ id, hasPoints, last, readFile }: Found): Promise<void> {
    if (!hasPoints) return
    if (last === null) throw new Divergence('rolled back', `No point of ${id} can be read`)
    const stamp = stampOf(last)
    const descends = async (): Promise<boolean> =>
      stamp === null
        ? (await this.#compare(last, readFile)) === null
        : hasStamp(await this.#ancestry.stamps(), stamp)
    if (this.#writer?.isOvertakenBy(last) !== true) {
      if (await descends()) return
      await this.#catchUp()
      if (await descends()) return
    }
    throw new Divergence(
      (await this.#compare(last, readFile)) ?? 'rolled back',
      `The data does not descend from the point ${last.id} of ${isoTime(last.timeMs)}, the newest of ${id}`,
    )
  }

  /** A node may not yet know all that the point's writer knew. It does, once it hears of a later stamp. */
  async #catchUp(): Promise<void> {
    const later = `${this.#deps.entropy.randomBytes(TOKEN_BYTES).toString('hex')}.0`
    await this.#ancestry.keep([...stampsToKeep(await this.#ancestry.stamps()), later])
  }

  async #compare(point: Point, readFile: Found['readFile']): Promise<ForkCause | null> {
    try {
      return await this.#ancestry.compare(point, (name) => readFile(point, name))
    } catch (error) {
      // What cannot be compared proves no descent.
      if (isDamage(error)) return 'rolled back'
      throw error
    }
  }
}
