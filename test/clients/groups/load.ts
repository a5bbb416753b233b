/** A topic, and the records that were acknowledged in it, named as the member programs name them. */
import { Producer } from '#client/producer'
import type { TestClient } from '../../harness/client.ts'
import { byDepth } from '../../harness/depth.ts'

const PAUSE_MS = byDepth(300, 300, 100)

export class Load {
  readonly topic: string
  readonly partitions: readonly string[]
  readonly records: string[] = []
  /** The end offset of each partition. */
  readonly ends: number[]
  readonly #producer: Promise<Producer>
  #timer: NodeJS.Timeout | undefined

  private constructor(client: TestClient, topic: string, partitions: number) {
    this.topic = topic
    this.ends = Array.from({ length: partitions }, () => 0)
    this.partitions = this.ends.map((_, partition) => `${topic}:${partition}`)
    this.#producer = Producer.open(client, topic, {
      acks: -1,
      codec: 'uncompressed',
      compressionLevel: null,
      idempotence: 'required',
      onAcked: (partition, _baseOffset, count) => this.#note(partition, count),
    })
  }

  static async create(
    client: TestClient,
    topic: string,
    partitions: number,
    replicationFactor = 1,
  ): Promise<Load> {
    await client.createTopic(topic, { partitions, replicationFactor })
    const load = new Load(client, topic, partitions)
    await load.#producer
    return load
  }

  /** Writes the values to each partition, and waits for the acknowledgements. */
  async write(...values: string[]): Promise<void> {
    const producer = await this.#producer
    this.#add(producer, values)
    await producer.flush()
  }

  /** Keeps writing a few records to each partition, until {@link stop}. */
  async start(): Promise<void> {
    const producer = await this.#producer
    this.#timer = setInterval(() => this.#add(producer, ['one', 'two']), PAUSE_MS)
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer)
    await this.write()
  }

  #add(producer: Producer, values: readonly string[]): void {
    for (const partition of this.ends.keys()) {
      for (const value of values) {
        producer.add({ key: null, value: Buffer.from(value), headers: [], partition })
      }
    }
  }

  /** The only producer is idempotent, so offsets have no gaps. */
  #note(partition: number, count: number): void {
    const start = this.ends[partition] ?? 0
    this.ends[partition] = start + count
    for (let offset = start; offset < start + count; offset++) {
      this.records.push(`${this.partitions[partition]}@${offset}`)
    }
  }
}
