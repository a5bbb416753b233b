/** Has the source store the stamps of one run. */
import { stampOf, stampsToKeep } from '../format/stamps.ts'
import type { Ancestry } from '../source.ts'
import type { ArchiveWriter } from '../writing/writer.ts'

export class Stamper {
  readonly #ancestry: Ancestry
  readonly #run: string
  /** The archive's newest stamp until the run has a point, so the source must go on holding it. */
  readonly #inherited: string[]
  #count = 0
  #last: { readonly version: string; readonly stamp: string | null } | null = null

  constructor(ancestry: Ancestry, { run, last }: ArchiveWriter) {
    const inherited = last && stampOf(last)
    this.#ancestry = ancestry
    this.#run = run
    this.#inherited = inherited === null ? [] : [inherited]
  }

  /** A stamp that the source has stored since a reading of this version. Null if it stores none. */
  async stampFor(version: string): Promise<string | null> {
    if (this.#last?.version !== version) {
      const stamp = `${this.#run}.${++this.#count}`
      const held = await this.#ancestry.stamps()
      const isKept = await this.#ancestry.keep(stampsToKeep([stamp, ...this.#inherited, ...held]))
      this.#last = { version, stamp: isKept ? stamp : null }
    }
    return this.#last.stamp
  }
}
