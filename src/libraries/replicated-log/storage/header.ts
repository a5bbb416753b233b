/**
 * Reads and writes a log's header and the steps of its moves, in partition 0 of `NAME.meta`. They
 * say at which offset the log begins, and whether it is in this cluster or has moved to a
 * directory.
 */
import { LogError } from '#storage/log'
import type { Partition } from '../partition/partition.ts'
import { recordsOf } from '../partition/reader.ts'
import { Writer } from '../partition/writer.ts'
import { decodeHeader, decodeMoveStep, FORMAT } from './format.ts'
import type { Header, Move } from './format.ts'
import { unsuitable } from './topics.ts'

export class StoredHeader {
  readonly base: number
  readonly #partition: Partition
  /** The steps that count, in their order. */
  readonly #moves: Move[]
  #readEnd = 1

  private constructor(partition: Partition, { base, move }: Header) {
    this.base = base
    this.#partition = partition
    this.#moves = move === undefined ? [] : [move]
  }

  /**
   * Several programs may open a new log at once. All go by the header that was stored first.
   *
   * @param partition just synced
   */
  static async open(name: string, partition: Partition, proposed: Header): Promise<StoredHeader> {
    if (partition.end === 0) await new Writer(partition).commit([JSON.stringify(proposed)])
    const first =
      partition.start === 0 ? (await recordsOf(partition, 0, 1).next()).value : undefined
    const header = first === undefined ? null : decodeHeader(first)
    if (header === null) {
      const why = `topic '${partition.topic.name}' does not begin with the header of a log. If it was trimmed, delete the log and restore a backup`
      throw unsuitable(name, why)
    }
    if (header.format > FORMAT) {
      const why = `it has format ${header.format}, and this Highwater knows ${FORMAT}. Upgrade it`
      throw unsuitable(name, why)
    }
    const stored = new StoredHeader(partition, header)
    await stored.#readSteps()
    return stored
  }

  /** The last step of the last move; null if the log has never moved. */
  get move(): Move | null {
    return this.#moves.at(-1) ?? null
  }

  /** True if the move with this id has brought the whole log here, whatever has happened since. */
  hasArrived(id: string): boolean {
    return this.#moves.some((it) => it.id === id && it.state === 'here')
  }

  /** Stores the next step of a move. Rejects with LogError CONFLICT if another one came first. */
  async change(move: Move): Promise<void> {
    const stepCount = this.#moves.length
    // The entries of readers share the partition, and are no conflict.
    while (this.#moves.length === stepCount) {
      const at = this.#readEnd
      const offset = await new Writer(this.#partition).commit([JSON.stringify({ ...move, at })])
      await this.#readSteps()
      if (offset === at) return
    }
    const message = `Cannot go on with the move: another command has written to '${this.#partition.topic.name}'. Run this one again`
    throw new LogError('CONFLICT', message)
  }

  async #readSteps(): Promise<void> {
    for await (const record of recordsOf(this.#partition, this.#readEnd, this.#partition.end)) {
      const step = decodeMoveStep(record)
      if (step?.at === record.offset) this.#moves.push(step)
      this.#readEnd = record.offset + 1
    }
  }
}

/** Says why no program may use a log, and what to do. */
export function describeState(name: string, move: Move): string {
  if (move.state === 'left') {
    return `it has moved, or is moving, to the directory ${move.path}. If that move was interrupted, run 'highwater log move' again on that machine, or with --cancel`
  }
  if (move.state !== 'cancelled') {
    return `its move from a directory is not complete. Run 'highwater log move' again`
  }
  return `its move from a directory was cancelled. Remove the unfinished copy with 'highwater log delete ${name}'`
}
