/**
 * Removes deleted bytes that share a pack with bytes that are still in use. A sweep copies the used
 * blocks of such a pack to a new pack, so that cleaning can delete the old pack.
 *
 * The new pack gets no other blocks. So it is swept again only after one of the copied blocks has
 * become unused, and long-lived records are not rewritten again and again because of short-lived
 * records in the same pack.
 */
import { ObjectStoreError } from '#foundation/io'
import { isDamage } from '../errors.ts'
import type { PointBody } from '../format/bodies.ts'
import { forEachAdded } from '../format/delta.ts'
import type { Block } from '../point.ts'
import { readBlocks } from '../reading/blocks.ts'
import type { ArchiveWriter } from '../writing/writer.ts'

/**
 * A topic with the archive's retention keeps its records some hours longer than that. Sweeps after
 * each cleaning would copy all of them just before they expire.
 */
const PERIOD_MS_MAX = 24 * 3_600_000

export class Sweep {
  readonly #writer: ArchiveWriter
  readonly #periodMs: number
  readonly #due = new Set<string>()
  /** By the monotonic clock. A new writer sweeps at once, so restarts put nothing off. */
  #nextMs = -Infinity

  constructor(writer: ArchiveWriter, retentionMs: number) {
    this.#writer = writer
    this.#periodMs = Math.min(PERIOD_MS_MAX, retentionMs / 4)
  }

  get isDue(): boolean {
    return this.#due.size > 0
  }

  /**
   * Begins a sweep if it is time for one. It takes the packs that had unused bytes in the oldest
   * point already: what expires within the retention is not worth a copy.
   */
  noteFloor({ packs, delta }: PointBody): void {
    const nowMs = this.#writer.archive.folder.deps.clock.monotonicMs()
    if (nowMs < this.#nextMs) return
    this.#nextMs = nowMs + this.#periodMs
    const usedBytes = new Map<string, number>()
    forEachAdded(delta, ({ pack, sizeBytes }) => {
      usedBytes.set(pack, (usedBytes.get(pack) ?? 0) + sizeBytes)
    })
    for (const [name, { sizeBytes }] of packs) {
      if ((usedBytes.get(name) ?? 0) < sizeBytes) this.#due.add(name)
    }
  }

  /**
   * Copies at least one pack, and more until `mustPause`. Maps each of their blocks to its copy.
   *
   * @param used all blocks of the next point
   */
  async goOn(used: readonly Block[], mustPause: () => boolean): Promise<Map<Block, Block>> {
    const due = used.filter(({ pack }) => this.#due.has(pack))
    const byPack = Map.groupBy(due, ({ pack }) => pack)
    for (const pack of this.#due) if (!byPack.has(pack)) this.#due.delete(pack)
    const copies = new Map<Block, Block>()
    for (const [pack, blocks] of byPack) {
      this.#due.delete(pack)
      const added = await this.#writer.addPack(await this.#read(blocks))
      for (const [block, copy] of added) copies.set(block, copy)
      if (mustPause()) break
    }
    return copies
  }

  /**
   * Empty if the blocks cannot be read. Damage is repaired after the background check finds it, and
   * the next sweep tries again.
   */
  async #read(blocks: readonly Block[]): Promise<Map<Block, Buffer>> {
    const contents = new Map<Block, Buffer>()
    const inOrder = blocks.toSorted((a, b) => a.position - b.position)
    try {
      for await (const { block, bytes } of readBlocks(this.#writer.archive, inOrder)) {
        contents.set(block, bytes)
      }
    } catch (error) {
      if (!isDamage(error) && !(error instanceof ObjectStoreError)) throw error
      contents.clear()
    }
    return contents
  }
}
