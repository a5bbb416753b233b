/** A topic full of numbered values: what was acknowledged of each partition, and whether it is there. */
import type { NodeConnection } from '#kafka/rpc'
import { createTopic } from '#client/admin'
import type { Topic } from './client.ts'
import { connectTo, consume, fetchValues, produce } from './client.ts'

const TIMEOUT_MS = 30_000
/** After a start what is committed is known a little later. */
const WAIT_MS = 200

export class NumberedRecords {
  /** By partition. */
  readonly acknowledged: string[][]
  readonly #port: number
  #topic: Topic
  /** Each partition has its own: a connection answers in order. */
  #connections: NodeConnection[] = []
  #count = 0

  constructor(port: number, name: string, partitions: number) {
    this.#port = port
    this.#topic = { name, topicId: '' }
    this.acknowledged = Array.from({ length: partitions }, () => [])
  }

  async create(configs: Readonly<Record<string, string>>): Promise<void> {
    await this.connect()
    const partitions = this.acknowledged.length
    const wanted = { name: this.#topic.name, partitions, replicationFactor: 1, configs }
    this.#topic = await createTopic(this.#at(0), wanted)
  }

  /** Anew after a restart. */
  async connect(): Promise<void> {
    this.close()
    this.#connections = await Promise.all(this.acknowledged.map(() => connectTo(this.#port)))
  }

  close(): void {
    for (const connection of this.#connections) connection.close()
    this.#connections = []
  }

  /** Produces one record and notes it if it is acknowledged. Resolves with the error code. */
  async produce(index: number, acks: 1 | -1 = -1, sizeBytes = 0): Promise<number> {
    const value = `value ${this.#count++} ${'.'.repeat(sizeBytes)}`
    const options = { partition: index, acks, timeoutMs: TIMEOUT_MS }
    const errorCode = await produce(this.#at(index), this.#topic, value, options)
    if (errorCode === 0) this.acknowledged[index]?.push(value)
    return errorCode
  }

  /** Values from an offset on, up to a megabyte. */
  async read(
    partition: number,
    offset: number,
    connection = this.#at(partition),
  ): Promise<string[]> {
    const options = { partition, offset, maxWaitMs: WAIT_MS }
    return (await fetchValues(connection, this.#topic, options)).values
  }

  /** Acknowledged values that are missing or out of order; what was not acknowledged may be there as well. */
  async missing(): Promise<string[]> {
    const missing: string[] = []
    for (const [partition, wanted] of this.acknowledged.entries()) {
      const options = { partition, maxWaitMs: WAIT_MS }
      const found = await consume(this.#at(partition), this.#topic, options)
      const known = new Set(wanted)
      const kept = found.filter((value) => known.has(value))
      const lost = wanted.findIndex((value, index) => kept[index] !== value)
      if (lost >= 0) missing.push(`${this.#topic.name}-${partition}: ${wanted[lost]?.trim()}`)
    }
    return missing
  }

  #at(partition: number): NodeConnection {
    return this.#connections[partition] as NodeConnection
  }
}
