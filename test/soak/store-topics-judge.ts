/** What one consumer of `store-topics.ts` has read, and whether its results follow from its inputs. */
import { deepStrictEqual } from 'node:assert/strict'

export const STORE = 'counter'
export const INPUT = 'inputs'
export const OUTPUT = 'results'
export const PARTITIONS = 4
export const PATIENCE_MS = 180_000

export type Result = { count: number; of: string }

interface Found {
  readonly partition: string
  readonly key: string
  readonly value: string
}

export class Reading {
  readonly inputs: Found[] = []
  /** By their ids, in the order in which each came first. */
  readonly results = new Map<string, Found>()
  /** The results whose id had come before. */
  readonly repeats: (readonly [id: string, Found])[] = []
  readonly #marked = new Map([INPUT, OUTPUT].map((topic) => [topic, new Set<string>()]))

  /** @param line `TOPIC PARTITION KEY ID VALUE`, with `-` for what the record lacks */
  add(line: string): void {
    const [topic = '', partition = '', key = '', id = '', value = ''] = line.split(' ')
    const marked = this.#marked.get(topic)
    const found = { partition, key, value }
    if (marked === undefined) return
    if (key === '-') marked.add(partition)
    else if (topic === INPUT) this.inputs.push(found)
    else if (this.results.has(id)) this.repeats.push([id, found])
    else this.results.set(id, found)
  }

  /** Each partition ends with a record without a key, once nothing else writes to it. */
  hasEndOf(topic: string): boolean {
    return this.#marked.get(topic)?.size === PARTITIONS
  }

  /**
   * Throws unless each input has one result, in the order of its key, and on the partition that
   * Java's partitioner has chosen for the input. A repeat must equal the first result with its id.
   */
  judge(): void {
    const inputs = Map.groupBy(this.inputs, ({ key }) => key)
    const results = Map.groupBy(this.results.values(), ({ key }) => key)
    for (const key of new Set([...inputs.keys(), ...results.keys()])) {
      const wanted = (inputs.get(key) ?? []).map((input, index) => ({
        ...input,
        value: JSON.stringify({ count: index + 1, of: input.value } satisfies Result),
      }))
      const found = results.get(key) ?? []
      for (let index = 0; index < Math.max(wanted.length, found.length); index++)
        deepStrictEqual(found[index], wanted[index])
    }
    for (const [id, repeat] of this.repeats) deepStrictEqual(repeat, this.results.get(id))
  }

  /** Throws if a result that both have read has two ids. Returns how many both have. */
  compareIds(other: Reading): number {
    const ids = new Map(Array.from(other.results, ([id, { value }]) => [value, id]))
    const shared = [...this.results].filter(([, { value }]) => ids.has(value))
    for (const [id, { value }] of shared) deepStrictEqual([value, id], [value, ids.get(value)])
    return shared.length
  }
}
