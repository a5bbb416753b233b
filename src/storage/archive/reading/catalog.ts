/**
 * Lists the points of an archive from the names of its objects, without reading any object. The
 * floor marks the oldest base that cleaning keeps. An object that sorts before the floor no longer
 * counts as a point, even if the object still exists.
 */
import type { Folder } from '../folder.ts'
import { BASES, CHANGES, FLOORS, isPlace, parsePointKey } from '../format/names.ts'
import type { PointName } from '../format/names.ts'

interface ListedPoint extends PointName {
  readonly sizeBytes: number
}

/** A base and the changes up to the next one. If objects are lost, it has holes or lacks its base. */
export type Chain = readonly PointName[]

/** @param from only points at or after this place */
export async function* listPoints(
  folder: Folder,
  subfolder: typeof BASES | typeof CHANGES,
  from = '',
): AsyncGenerator<ListedPoint> {
  for await (const { name, sizeBytes } of folder.listWithSizes(subfolder, from)) {
    const point = parsePointKey(subfolder + name)
    if (point !== null) yield { ...point, sizeBytes }
  }
}

/** Empty if nothing was ever cleaned. */
export async function readFloor(folder: Folder): Promise<string> {
  let floor = ''
  for await (const name of folder.list(FLOORS)) if (isPlace(name)) floor = name
  return floor
}

export class Catalog {
  readonly #folder: Folder
  readonly floor: string
  /** From the floor on, oldest first. */
  readonly bases: readonly ListedPoint[]

  private constructor(folder: Folder, floor: string, bases: readonly ListedPoint[]) {
    this.#folder = folder
    this.floor = floor
    this.bases = bases
  }

  static async read(folder: Folder): Promise<Catalog> {
    const floor = await readFloor(folder)
    const bases = await Array.fromAsync(listPoints(folder, BASES, floor))
    return new Catalog(folder, floor, bases)
  }

  /** All points, oldest first, a chain at a time. No chain is empty. */
  async *chains(): AsyncGenerator<Chain> {
    let chain: ListedPoint[] = []
    let index = 0
    for await (const change of listPoints(this.#folder, CHANGES, this.floor)) {
      for (
        let base;
        (base = this.bases[index]) !== undefined && base.place < change.place;
        index++
      ) {
        if (chain.length > 0) yield chain
        chain = [base]
      }
      chain.push(change)
    }
    if (chain.length > 0) yield chain
    for (const base of this.bases.slice(index)) yield [base]
  }

  /** The same, newest first, with a listing for each chain. */
  async *chainsBackwards(): AsyncGenerator<Chain> {
    for (let index = this.bases.length - 1; index >= -1; index--) {
      const chain = await this.chainAt(index)
      if (chain.length > 0) yield chain
    }
  }

  /** @param index of a base, or -1 for the changes before the first one */
  async chainAt(index: number): Promise<readonly ListedPoint[]> {
    const base = this.bases[index]
    const placeEnd = this.bases[index + 1]?.place
    const chain = base === undefined ? [] : [base]
    for await (const change of listPoints(this.#folder, CHANGES, base?.place ?? this.floor)) {
      if (placeEnd !== undefined && change.place > placeEnd) break
      chain.push(change)
    }
    return chain
  }

  /** The chain up to the point at `place`. Null if there is none. */
  async chainTo(place: string): Promise<readonly ListedPoint[] | null> {
    const index = this.bases.findLastIndex((base) => base.place <= place)
    const base = this.bases[index]
    if (base?.place === place) return [base]
    const chain = (await this.chainAt(index)).filter((name) => name.place <= place)
    return chain.at(-1)?.place === place ? chain : null
  }
}
