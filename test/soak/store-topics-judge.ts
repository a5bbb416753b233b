/** What one consumer of `store-topics.ts` has read, and whether its results follow from its inputs. */
import { deepStrictEqual, strictEqual } from 'node:assert/strict'

export const STORE = 'counter'
export const INPUT = 'inputs'
export const OUTPUT = 'results'
export const PARTITIONS = 4
export const PATIENCE_MS = 180_000

export type Result = { count: number; of: string }

export interface Found {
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
  /** The values of the inputs that have a result. */
  readonly #counted = new Set<string>()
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
    else {
      this.results.set(id, found)
      this.#counted.add((JSON.parse(value) as Result).of)
    }
  }

  /** Each partition ends with a record without a key, once nothing else writes to it. */
  hasEndOf(topic: string): boolean {
    return this.#marked.get(topic)?.size === PARTITIONS
  }

  hasResultsOf(inputs: readonly Found[]): boolean {
    return inputs.every(({ value }) => this.#counted.has(value))
  }

  /**
   * Throws unless each input has one result, in the order of its key, and on the partition that
   * Java's partitioner has chosen for the input. A repeat must equal the first result with its id.
   *
   * @returns how many results belong to none of these inputs
   */
  judge(inputs: readonly Found[]): number {
    strictEqual(this.#counted.size, this.results.size, 'An input has results with two ids')
    const inputsByKey = Map.groupBy(inputs, ({ key }) => key)
    const resultsByKey = Map.groupBy(this.results.values(), ({ key }) => key)
    const values = new Set(inputs.map(({ value }) => value))
    for (const key of new Set([...inputsByKey.keys(), ...resultsByKey.keys()])) {
      const found = (resultsByKey.get(key) ?? []).map((result, index) => {
        const { count, of } = JSON.parse(result.value) as Result
        strictEqual(count, index + 1, `Result ${index + 1} of ${key} is ${result.value}`)
        return { ...result, value: of }
      })
      const ofInputs = found.filter(({ value }) => values.has(value))
      deepStrictEqual(ofInputs, inputsByKey.get(key) ?? [])
    }
    for (const [id, repeat] of this.repeats) deepStrictEqual(repeat, this.results.get(id))
    return this.results.size - inputs.length
  }

  /** Throws if a result that both have read has two ids. Returns how many both have. */
  compareIds(other: Reading): number {
    const ids = new Map(Array.from(other.results, ([id, { value }]) => [value, id]))
    const shared = [...this.results].filter(([, { value }]) => ids.has(value))
    for (const [id, { value }] of shared) deepStrictEqual([value, id], [value, ids.get(value)])
    return shared.length
  }
}
