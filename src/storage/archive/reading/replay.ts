/** Rebuilds points by applying stored changes to the base (a complete point) before them. */
import { present } from '#foundation/base'
import { decodePoint, getObject } from '../archive.ts'
import type { Archive } from '../archive.ts'
import { damaged, missing } from '../errors.ts'
import type { PointBody } from '../format/bodies.ts'
import { edited, isInOrder, PackUse } from '../format/delta.ts'
import { summaryOf } from '../format/names.ts'
import type { PointName } from '../format/names.ts'
import type { ArchivedLog, Block, Gap, Pack, Point } from '../point.ts'
import { ahead } from './blocks.ts'
import type { Chain } from './catalog.ts'

const AHEAD_COUNT = 8

/** The state of one chain. It changes in place, so a step costs only what it changes. */
export class Replay {
  readonly #archive: Archive
  readonly #logs = new Map<string, ArchivedLog>()
  readonly #files = new Map<string, readonly Block[]>()
  readonly #use = new PackUse()
  #gaps: readonly Gap[] = []
  #doubts: readonly string[] = []
  #reached: PointName | null = null

  constructor(archive: Archive) {
    this.#archive = archive
  }

  /** The last point that was applied. */
  get reached(): PointName | null {
    return this.#reached
  }

  get packs(): ReadonlyMap<string, Pack> {
    return this.#use.packs
  }

  /** The next step changes it. */
  get state(): Pick<Point, 'logs' | 'files' | 'gaps'> {
    return { logs: this.#logs, files: this.#files, gaps: this.#gaps }
  }

  /** A copy that later steps leave alone. */
  toPoint(): Point {
    return {
      ...summaryOf(present(this.#reached, 'a point was applied')),
      doubts: this.#doubts,
      logs: new Map(this.#logs),
      files: new Map(this.#files),
      gaps: this.#gaps,
      packs: new Map(this.packs),
    }
  }

  /** Reads and applies the points of `chain`, and calls `onPoint` after each. */
  async run(chain: Chain, onPoint?: (name: PointName, body: PointBody) => void): Promise<this> {
    const fetch = async (name: PointName) => ({
      name,
      bytes: await getObject(this.#archive, name.key),
    })
    for await (const { name, bytes } of ahead(chain, AHEAD_COUNT, fetch)) {
      const body = decodePoint(this.#archive, name, bytes)
      this.apply(name, body)
      onPoint?.(name, body)
    }
    return this
  }

  /** Returns the packs that are needed no more. If it throws, nothing has changed. */
  apply(name: PointName, { previous, doubts, packs, delta }: PointBody): string[] {
    const { folder } = this.#archive
    const path = folder.pathOf(name.key)
    if (!name.isBase) {
      if (previous === null) throw damaged(path, 'it follows no point')
      if (previous.key !== this.#reached?.key) throw missing(folder.pathOf(previous.key))
    }
    const logs = new Map<string, ArchivedLog | null>()
    for (const [logName, edit] of delta.logs) {
      const log = edit === null ? null : edited(this.#logs.get(logName), edit)
      if (edit !== null && (log === null || !isInOrder(log))) {
        throw damaged(path, `the extents of the log ${JSON.stringify(logName)} do not fit together`)
      }
      logs.set(logName, log)
    }
    const freed = this.#use.apply(this.state, delta, packs)
    update(this.#logs, logs)
    update(this.#files, delta.files)
    this.#gaps = delta.gaps ?? this.#gaps
    this.#doubts = doubts
    this.#reached = name
    return freed
  }
}

function update<T>(values: Map<string, T>, changes: ReadonlyMap<string, T | null>): void {
  for (const [name, value] of changes) {
    if (value === null) values.delete(name)
    else values.set(name, value)
  }
}
