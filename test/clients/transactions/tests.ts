/** Leads the processor of any client library through commit, abort, fencing and time-out. */
import { test } from 'vitest'

import { committedOffsets } from '#client/admin'
import { listStartAndEndOffsets } from '#client/offsets'
import { TestClient } from '../../harness/client.ts'
import { completion, ManualProducer } from '../../harness/transactions.ts'
import { nameMaker } from '../context.ts'
import { expectEqual, expectRefusal } from '../records.ts'
import type { Processor, StartProcessor } from './processor.ts'

const name = nameMaker('txn')
const FENCED = /fenced|old epoch|INVALID_PRODUCER_EPOCH/i
const LONG_TIMEOUT_MS = 600_000

const SCENARIOS: Readonly<Record<string, (pipeline: Pipeline) => Promise<void>>> = {
  async 'records and offsets commit and abort together'(pipeline) {
    const processor = await pipeline.start('only')
    await processor.transform('first')
    await pipeline.expectNothingVisible()
    await processor.commit()
    await pipeline.expectOffsetAfter('only', 2)
    await processor.transform('aborted')
    await processor.abort()
    await pipeline.expectOffsetAfter('only', 2)
    await processor.transform('second')
    await processor.commit()
    await pipeline.expectOffsetAfter('only', 4)
    await expectOutput(processor, ['first-a', 'first-b', 'second-c', 'second-d'])
  },

  async 'a new producer fences the old one'(pipeline) {
    const old = await pipeline.start('shared')
    await old.transform('fenced')
    const successor = await pipeline.start('shared')
    await expectRefusal('the old commit', () => old.commit(), FENCED)
    await pipeline.stop(old)
    await expectFreshStart(successor)
    await pipeline.expectOffsetAfter('shared', 2)
  },

  async 'after a time-out, another id starts at the old offset'(pipeline) {
    const stall = async (timeoutMs: number): Promise<Processor> => {
      await pipeline.stopAll()
      const processor = await pipeline.start(`slow-${timeoutMs}`, timeoutMs)
      await processor.transform('late')
      await pipeline.expectOffsetAfter(`slow-${timeoutMs}`, null)
      return processor
    }
    // On a busy machine the short time-out can pass before the records are written.
    const slow = await stall(2_000).catch(() => stall(20_000))
    // Apache Kafka 4.3.1 fails here with the Java client: it says INVALID_TXN_STATE (KAFKA-20785).
    await expectRefusal('the late commit', () => slow.commit(), FENCED)
    await pipeline.stop(slow)
    await expectFreshStart(await pipeline.start('successor'))
    await pipeline.expectOffsetAfter('successor', 2)
  },
}

/** Adds a test for each scenario. CI has the first `countInCi` of them. */
export function transactionTests(
  bootstrap: string,
  library: string,
  start: StartProcessor,
  countInCi = Infinity,
): void {
  for (const [index, [title, scenario]] of Object.entries(SCENARIOS).entries()) {
    const tags = index < countInCi ? [] : ['long']
    test.concurrent(`${library}: transactions: ${title}`, { tags }, async () => {
      const pipeline = new Pipeline(bootstrap, start)
      try {
        await pipeline.prepare()
        await scenario(pipeline)
      } finally {
        await pipeline.close()
      }
    })
  }
}

/** The processor gets the first two records again, and its results are the first in the output. */
async function expectFreshStart(processor: Processor): Promise<void> {
  await processor.transform('new')
  await processor.commit()
  await expectOutput(processor, ['new-a', 'new-b'])
}

async function expectOutput(processor: Processor, values: readonly string[]): Promise<void> {
  expectEqual('the output', (await processor.read(values.length)).toSorted(), values)
}

/** The topics and processors of one scenario. */
class Pipeline {
  readonly #input = name('input')
  readonly #output = name('output')
  readonly #running = new Set<Processor>()
  readonly #bootstrap: string
  readonly #client: TestClient
  readonly #start: StartProcessor

  constructor(bootstrap: string, start: StartProcessor) {
    this.#bootstrap = bootstrap
    this.#client = new TestClient(bootstrap)
    this.#start = start
  }

  async prepare(): Promise<void> {
    await this.#client.createTopic(this.#input)
    await this.#client.createTopic(this.#output, { partitions: 2 })
    const source = await ManualProducer.start(this.#client, this.#idOf('source'), this.#input)
    await source.send('k:a', 'k:b', 'k:c', 'k:d', 'k:e')
    await source.end('commit')
    await this.expectNothingVisible()
  }

  async start(role: string, timeoutMs = LONG_TIMEOUT_MS): Promise<Processor> {
    const processor = await this.#start({
      bootstrap: this.#bootstrap,
      transactionalId: this.#idOf(role),
      timeoutMs,
      input: this.#input,
      output: this.#output,
    })
    this.#running.add(processor)
    return processor
  }

  async stop(processor: Processor): Promise<void> {
    this.#running.delete(processor)
    await processor.close()
  }

  async stopAll(): Promise<void> {
    for (const processor of this.#running) await this.stop(processor)
  }

  async close(): Promise<void> {
    await this.stopAll()
    await this.#client.close()
  }

  async expectNothingVisible(): Promise<void> {
    const partitions = [0, 1].map((partition) => ({ topic: this.#output, partition }))
    const ends = await listStartAndEndOffsets(this.#client, partitions, 'read_committed')
    expectEqual(
      'last stable offsets',
      Array.from(ends.values(), ({ end }) => end),
      [0, 0],
    )
    await this.#expectOffset(null)
  }

  /** Waits for the end of the role's transaction, then checks the group's offset. */
  async expectOffsetAfter(role: string, offset: number | null): Promise<void> {
    await completion(this.#client, this.#idOf(role))
    await this.#expectOffset(offset)
  }

  async #expectOffset(offset: number | null): Promise<void> {
    const [committed] = await committedOffsets(this.#client, this.#input, null)
    expectEqual('the committed offset', committed?.offset ?? null, offset)
  }

  #idOf(role: string): string {
    return `${this.#input}-${role}`
  }
}
