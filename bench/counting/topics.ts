/** Writes the input of one counting program, and reads and checks all of its output. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import { checkError } from '#client'
import { batchesOf, sendFetch } from '#client/consumer'
import { connectTo, createTopic } from '../lib/servers.ts'
import { whenServed } from '../lib/verify.ts'

export const KEYS = 10_000
const PARTITIONS = 4
const BATCH_RECORDS = 500
const VALUE = randomBytes(50)
const KEY_PREFIX = 'key-'
/** No program may go so long without a result while some are missing. */
const PATIENCE_MS = 60_000
const FETCH = { waitMs: 100, timeoutMs: PATIENCE_MS, isolation: 'read_committed' } as const

/** Each key once, in no order. Neighbours go to different partitions. */
const keyAt = (turn: number): number => (turn * 7919) % KEYS
const recordOf = (key: number) => ({ key: Buffer.from(KEY_PREFIX + key), value: VALUE })

export class CountedTopics {
  readonly #name: string
  readonly #mayMerge: boolean
  readonly #writer: NodeConnection
  readonly #reader: NodeConnection
  readonly #offsets = Array.from({ length: PARTITIONS }, () => 0)
  /** By key: how many records were sent, and the last count that was read. */
  readonly #sent = new Int32Array(KEYS)
  readonly #counts = new Int32Array(KEYS)
  /** The records that the output does not count yet. */
  #missing = 0

  private constructor(name: string, mayMerge: boolean, connections: NodeConnection[]) {
    this.#name = name
    this.#mayMerge = mayMerge
    this.#writer = connections[0] as NodeConnection
    this.#reader = connections[1] as NodeConnection
  }

  /** @param mayMerge the program may leave out a count if it writes a later one of that key */
  static async create(port: number, name: string, mayMerge: boolean): Promise<CountedTopics> {
    for (const topic of [`${name}-in`, `${name}-out`]) {
      await createTopic(port, topic, PARTITIONS)
      await whenServed(port, topic, PARTITIONS)
    }
    return new CountedTopics(name, mayMerge, [await connectTo(port), await connectTo(port)])
  }

  /** Writes so many records of each key as fast as it can. Resolves with the number of results. */
  async burst(passes: number): Promise<number> {
    const keys = Array.from({ length: KEYS }, (_, turn) => keyAt(turn))
    const timestampMs = Date.now()
    const requests = Array.from({ length: KEYS / BATCH_RECORDS / PARTITIONS }, (_, at) => {
      const size = BATCH_RECORDS * PARTITIONS
      const groups = Map.groupBy(keys.slice(at * size, (at + 1) * size), (key) => key % PARTITIONS)
      return Array.from(groups, ([index, some]) => ({
        index,
        records: buildBatch(some.map(recordOf), { timestampMs }),
      }))
    })
    const write = async (): Promise<void> => {
      for (let pass = 0; pass < passes; pass++)
        await Promise.all(requests.map((it) => this.#produce(it)))
    }
    let results = 0
    for (const key of keys) this.#expect(key, passes)
    await Promise.all([write(), this.#readAll(() => (results += 1))])
    return results
  }

  /** Writes one record each millisecond, at most one of a key. Resolves with the time until each result. */
  async trickle(count: number): Promise<number[]> {
    const keys = Array.from({ length: Math.min(count, KEYS) }, (_, turn) => keyAt(turn))
    const sentMs = new Float64Array(KEYS)
    const write = async (): Promise<void> => {
      const startMs = performance.now()
      const answers: Promise<void>[] = []
      for (const [turn, key] of keys.entries()) {
        if (performance.now() < startMs + turn) await sleep(1)
        sentMs[key] = performance.now()
        const records = buildBatch([recordOf(key)], { timestampMs: Date.now() })
        answers.push(this.#produce([{ index: key % PARTITIONS, records }]))
      }
      await Promise.all(answers)
    }
    const delaysMs: number[] = []
    for (const key of keys) this.#expect(key, 1)
    await Promise.all([
      write(),
      this.#readAll((key) => delaysMs.push(performance.now() - (sentMs[key] as number))),
    ])
    return delaysMs
  }

  /** Call it when the program has ended. Throws if that has written a result too many. */
  async close(): Promise<void> {
    for (let round = 0; round < 3; round++) await this.#read(() => {})
    this.#writer.close()
    this.#reader.close()
  }

  #expect(key: number, count: number): void {
    this.#sent[key] = (this.#sent[key] as number) + count
    this.#missing += count
  }

  async #produce(partitionData: Array<{ index: number; records: Buffer }>): Promise<void> {
    const topicData = [{ name: `${this.#name}-in`, partitionData }]
    const request = { acks: -1, timeoutMs: PATIENCE_MS, topicData }
    const { responses } = await this.#writer.send(ProduceRequest, ProduceResponse, request, {
      versionMax: 12,
    })
    for (const it of responses[0]?.partitionResponses ?? []) checkError(it.errorCode, 'produce')
  }

  async #readAll(onResult: (key: number) => void): Promise<void> {
    for (let lastMs = performance.now(); this.#missing > 0;) {
      const missing = this.#missing
      await this.#read(onResult)
      if (this.#missing < missing) lastMs = performance.now()
      else if (performance.now() > lastMs + PATIENCE_MS)
        throw new Error(`${this.#name} has not counted ${missing} records`)
    }
  }

  async #read(onResult: (key: number) => void): Promise<void> {
    const topic = `${this.#name}-out`
    const positions = this.#offsets.map((position, partition) => ({ topic, partition, position }))
    const answer = await sendFetch(this.#reader, positions, { ...FETCH, versionMax: 12 })
    checkError(answer.errorCode, 'fetch')
    for (const fetched of answer.partitions) {
      const { errorCode, partitionIndex } = fetched
      checkError(errorCode, 'fetch')
      for (const batch of batchesOf(fetched, this.#offsets[partitionIndex] as number, -1)) {
        for (const { key, value } of batch.records)
          onResult(this.#check(numberIn(key, KEY_PREFIX.length), numberIn(value, 0)))
        this.#offsets[partitionIndex] = batch.offsetEnd
      }
    }
  }

  #check(key: number, count: number): number {
    const [last = NaN, sent = NaN] = [this.#counts[key], this.#sent[key]]
    if (!(count > last && count <= sent && (this.#mayMerge || count === last + 1)))
      throw new Error(`${this.#name} has written ${count} after ${last} of ${sent} for key ${key}`)
    this.#counts[key] = count
    this.#missing -= count - last
    return key
  }
}

/** Makes no string, because the reader shares the cores with what it measures. */
function numberIn(digits: Buffer | null, start: number): number {
  if (digits === null) return NaN
  let number = 0
  for (let at = start; at < digits.length; at++) number = 10 * number + (digits[at] as number) - 48
  return number
}
