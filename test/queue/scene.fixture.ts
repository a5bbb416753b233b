/**
 * What one test of `highwater/queue` works with: a real broker, a queue's name, and all that the
 * test opens or starts, which ends with it. `TEST_BROKER=apache` takes the newest Apache Kafka.
 */
import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { beforeAll, expect } from 'vitest'
import type { TestContext } from 'vitest'

import { groupOffsets } from '#client/admin'
import { listStartAndEndOffsets, partitionsOf } from '#client/offsets'
import type { LogEnds } from '#client/offsets'
import { openQueue } from '#libraries/queue/package'
import type {
  DeadLetter,
  Queue,
  QueueError,
  QueueOptions,
  WorkOptions,
} from '#libraries/queue/package'
import { newCluster } from '../apache/brokers.ts'
import type { MortalBroker } from '../apache/brokers.ts'
import { nodeOf, restart } from '../apache/cluster/nodes.ts'
import { ApacheNode, newClusterId, newestVersion } from '../harness/apache.ts'
import { testsApache } from '../harness/broker.ts'
import { TestClient } from '../harness/client.ts'
import { isLong } from '../harness/depth.ts'
import { eventually } from '../harness/eventually.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { WorkerProcess } from './worker-process.fixture.ts'

/** A broker's default `share.record.lock.duration.ms`. */
export const LOCK_MS = 30_000
export const HOUR_MS = 3_600_000
/** It only ends a wait that hangs. */
const PATIENCE_MS = 240_000

/** The short forms would spend much of their time on the fifty partitions of each internal topic. */
const FEW_COORDINATORS = {
  'offsets.topic.num.partitions': '3',
  'share.coordinator.state.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '3',
}

let sceneCount = 0

export class Scene {
  /** Of its queue. */
  readonly name = `queue-${++sceneCount}`
  readonly broker: MortalBroker
  readonly client: TestClient
  /** What its queues have told `onError`. */
  readonly errors: QueueError[] = []
  readonly #cleanUps: Array<() => unknown> = []

  constructor(broker: MortalBroker, { onTestFailed, onTestFinished }: TestContext) {
    this.broker = broker
    this.client = new TestClient(broker.bootstrap)
    this.#cleanUps.push(() => this.client.end())
    onTestFailed(() => console.error(this.errors.slice(-20).map(({ message }) => message)))
    onTestFinished(async () => {
      for (const cleanUp of this.#cleanUps.toReversed()) await cleanUp()
    })
  }

  /** For a test that kills its broker, or changes it for all groups. */
  static async withOwnBroker(context: TestContext): Promise<Scene> {
    const broker = await startBroker()
    const scene = new Scene(broker, context)
    scene.#cleanUps.unshift(() => broker.kill())
    return scene
  }

  /** Its `broker` stops and starts one node of three, and has the addresses of all. */
  static async withOwnCluster(context: TestContext): Promise<Scene> {
    const cluster = await newCluster(FEW_COORDINATORS, newestVersion)
    await cluster.start()
    const node = nodeOf(cluster, 3)
    const broker = {
      title: 'Node 3',
      bootstrap: cluster.bootstrap,
      logDir: node.logDir,
      start: () => restart(node),
      stop: () => node.stop(),
      kill: () => node.kill(),
    }
    const scene = new Scene(broker, context)
    scene.#cleanUps.unshift(() => Promise.all(cluster.nodes.map((it) => it.kill())))
    return scene
  }

  /** Kills the broker, and starts it as a new, empty cluster at the same address. */
  async wipeBroker(): Promise<void> {
    const { broker } = this
    await broker.kill()
    rmSync(broker.logDir, { recursive: true })
    if (broker instanceof ApacheNode) await broker.format(newClusterId())
    await broker.start()
  }

  /** Each call stands for another program. `open` may be that of another version. */
  async open<T = string>(
    options: Partial<QueueOptions<T>> = {},
    open = openQueue,
  ): Promise<Queue<T>> {
    const queue = await open<T>(this.name, {
      brokers: this.broker.bootstrap,
      onError: (error) => this.errors.push(error),
      ...options,
    })
    this.#cleanUps.push(() => queue.close())
    return queue
  }

  startWorker(options: WorkOptions = {}): WorkerProcess {
    const worker = new WorkerProcess(this.broker.bootstrap, this.name, options)
    this.#cleanUps.push(() => worker.kill())
    return worker
  }

  /** Keeps handlers running until it is opened. Make it after their queues, whose close waits for them. */
  gate(): { readonly opened: Promise<void>; open(): void } {
    const { promise: opened, resolve: open } = Promise.withResolvers<void>()
    this.#cleanUps.push(open)
    return { opened, open }
  }

  /** Creates a topic that belongs to somebody else. */
  async createSource(configs: Record<string, string> = { 'retention.ms': '-1' }): Promise<string> {
    const topic = `source-of-${this.name}`
    await this.client.createTopic(topic, { partitions: 1, configs })
    return topic
  }

  /** The first and the next offset of each partition. */
  async logs(topic = this.name): Promise<LogEnds[]> {
    const partitions = await partitionsOf(this.client, [topic], null)
    return [...(await listStartAndEndOffsets(this.client, partitions)).values()]
  }

  /**
   * The records that the queue's topic has ever had. A delivery that did not finish the job adds a
   * copy.
   */
  async recordCount(): Promise<number> {
    return (await this.logs()).reduce((sum, { end }) => sum + end, 0)
  }

  /** Waits until the broker says how many of the group's records are not finished. */
  whenUnfinished(count: number): Promise<void> {
    return until(`${count} unfinished records`, async () => {
      const offsets = await groupOffsets(this.client, { group: this.name, kind: 'share' })
      expect(offsets).not.toEqual([])
      expect(offsets.reduce((sum, { lag }) => sum + (lag ?? NaN), 0)).toBe(count)
    })
  }
}

/** Starts one broker for the file. Its tests get their scenes from the result. */
export function sharedBroker(): (context: TestContext) => Scene {
  let broker: MortalBroker
  beforeAll(async () => {
    broker = await startBroker()
  })
  return (context) => new Scene(broker, context)
}

/** With default settings, but for the size of its internal topics. */
async function startBroker(): Promise<MortalBroker> {
  const settings = isLong ? {} : FEW_COORDINATORS
  const broker = testsApache
    ? await ApacheNode.create(settings, newestVersion)
    : await HighwaterNode.create({ settings })
  await broker.start()
  return broker
}

/** Repeats `check` until it does not throw. */
export async function until(
  what: string,
  check: () => unknown,
  timeoutMs = PATIENCE_MS,
): Promise<void> {
  await eventually(what, () => Promise.resolve(check()).then(() => true), timeoutMs)
}

export function whenCount(items: readonly unknown[], count: number): Promise<void> {
  return until(`${count} items`, () => expect(items.length).toBeGreaterThanOrEqual(count))
}

/** Waits for so many dead letters, and returns all. */
export async function whenLetters<T>(queue: Queue<T>, count: number): Promise<DeadLetter<T>[]> {
  await until('dead letters', async () => expect(await lettersOf(queue)).toHaveLength(count))
  return lettersOf(queue)
}

export async function lettersOf<T>(queue: Queue<T>): Promise<DeadLetter<T>[]> {
  const letters: DeadLetter<T>[] = []
  for await (const letter of queue.deadLetters()) letters.push(letter)
  return letters
}

/** Adds the values in one turn, so that they share a batch. Returns their ids. */
export function addAll<T>(queue: Queue<T>, values: readonly T[]): Promise<string[]> {
  return Promise.all(values.map((value) => queue.add(value)))
}

/** So many different values, in sorted order. */
export function numbered(count: number, prefix = 'job'): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix} ${String(index).padStart(5, '0')}`)
}

/** At the depth `long`, waits until a lock that nobody renews has ended. */
export async function outlastLock(): Promise<void> {
  if (isLong) await sleep(LOCK_MS + 10_000)
}
