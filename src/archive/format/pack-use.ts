/** Which packs a point needs, kept up to date at the cost of what changes. */
import { present } from '../../base/index.ts'
import type { Pack } from '../point.ts'
import { forEachAdded, forEachDropped } from './delta.ts'
import type { Delta, Holdings } from './delta.ts'

export class PackUse {
  readonly #packs = new Map<string, Pack>()
  readonly #blockCounts = new Map<string, { count: number }>()

  /** Changes with each {@link apply}. */
  get packs(): ReadonlyMap<string, Pack> {
    return this.#packs
  }

  /**
   * Returns the packs that are needed no more.
   *
   * @param packs has the pack of each added block
   */
  apply(before: Holdings, delta: Delta, packs: ReadonlyMap<string, Pack>): string[] {
    forEachAdded(delta, ({ pack }) => {
      const blocks = this.#blockCounts.get(pack)
      if (blocks !== undefined) return void (blocks.count += 1)
      this.#blockCounts.set(pack, { count: 1 })
      this.#packs.set(pack, present(packs.get(pack), 'an added block lies in a known pack'))
    })
    const freed: string[] = []
    forEachDropped(before, delta, ({ pack }) => {
      const blocks = present(this.#blockCounts.get(pack), 'a dropped block was counted')
      if (--blocks.count > 0) return
      this.#blockCounts.delete(pack)
      this.#packs.delete(pack)
      freed.push(pack)
    })
    return freed
  }
}
