/** Queues on one simulated node. Its users have the password `secret`, and at first no ACLs. */
import { patternTypes } from '#kafka/metadata'
import { readClientSecurity } from '#kafka/security'
import { ClusterClient } from '#client'
import type { ClientIo } from '#client'
import { listStartAndEndOffsets, partitionsOf } from '#client/offsets'
import { Producer } from '#client/producer'
import type { DeadLetter, Queue } from '../../src/libraries/queue/api.ts'
import type { QueueError } from '../../src/libraries/queue/errors.ts'
import { JobQueue } from '../../src/libraries/queue/job-queue.ts'
import type { JobQueueOptions } from '../../src/libraries/queue/job-queue.ts'
import { loadReplicatedLog } from '../../src/libraries/queue/state/replicated-log.ts'
import { ask, grant } from '../harness/permissions/requests.ts'
import { SecuredWorld } from '../harness/permissions/secured-world.ts'

await loadReplicatedLog()

export const ADMIN_PORT = 9092
export const USERS_PORT = 9094

export class QueueWorld extends SecuredWorld {
  /** What the queues have told their `onError`. */
  readonly reports: QueueError[] = []
  #programCount = 0

  /** @param user default: none, which is the super user */
  client(user?: string, port = user === undefined ? ADMIN_PORT : USERS_PORT): ClusterClient {
    const settings: Record<string, string | undefined> = {
      'security.protocol': user === undefined ? 'PLAINTEXT' : 'SASL_PLAINTEXT',
      'sasl.mechanism': 'PLAIN',
      'sasl.username': user,
      'sasl.password': 'secret',
    }
    const security = readClientSecurity((key) => settings[key], this.io)
    return new ClusterClient(this.clientIo, [{ host: 'm1', port }], 30_000, 'test', security)
  }

  get clientIo(): ClientIo {
    return { ...this.io, fetchJson: () => Promise.reject(new Error('A queue needs no HTTP')) }
  }

  /** A client in a process of its own, whose clock is `aheadMs` ahead. */
  program(aheadMs = 0): { client: ClusterClient; kill: () => void } {
    const process = this.clientMachine.process(`program ${++this.#programCount}`)
    const { clock: own } = process.io
    const clock = {
      wallMs: () => own.wallMs() + aheadMs,
      monotonicMs: () => own.monotonicMs(),
      after: own.after.bind(own),
      soon: own.soon.bind(own),
    }
    const io = { ...this.clientIo, ...process.io, clock }
    const client = new ClusterClient(io, [{ host: 'm1', port: ADMIN_PORT }], 30_000, 'test')
    return { client, kill: () => process.kill() }
  }

  open<T>(
    name: string,
    options: Partial<JobQueueOptions<T>> = {},
    client = this.client(),
  ): Promise<JobQueue<T>> {
    return JobQueue.open(client, name, { report: (it) => void this.reports.push(it), ...options })
  }

  /** Writes as another program would, with compression. */
  async produce(topic: string, value: string | Buffer): Promise<void> {
    const options = { acks: -1, codec: 'gzip', compressionLevel: null, idempotence: 'off' } as const
    const producer = await Producer.open(this.client(), topic, options)
    producer.add({ key: null, value: Buffer.from(value), headers: [] })
    await producer.flush()
  }

  async countRecords(...topics: string[]): Promise<number> {
    const client = this.client()
    const ends = await listStartAndEndOffsets(client, await partitionsOf(client, topics, null))
    await client.close()
    return [...ends.values()].reduce((sum, { start, end }) => sum + end - start, 0)
  }
}

/** Runs a test in simulated time, with the node started. */
export function inWorld(test: (world: QueueWorld) => Promise<void>, users: string[] = ['alice']) {
  return (): Promise<void> => {
    const world = new QueueWorld()
    return world.run(async () => {
      await world.start(1, {}, users)
      await test(world)
    })
  }
}

/** Opens 'q' for a user who may not delete the records of the jobs, and lacks CLUSTER_ACTION. */
export async function openAsManager(world: QueueWorld): Promise<Queue<string>> {
  const prefixed = (resourceName: string) => ({
    resourceName,
    resourcePatternType: patternTypes.PREFIXED,
  })
  const creations = [
    ...['READ TOPIC', 'DESCRIBE_CONFIGS TOPIC', 'DESCRIBE GROUP', 'DESCRIBE_CONFIGS GROUP'].flatMap(
      (it) => ['q', 'dlq.q'].map((name) => grant('alice', it, prefixed(name))),
    ),
    grant('alice', 'ALL TOPIC', prefixed('q.queue-state')),
  ]
  await ask(await world.admin(), 'CreateAcls', { creations })
  await world.sleep(1_000)
  return world.open('q', {}, world.client('alice'))
}

/** The error with which a call fails, or null. */
export function failureOf(call: Promise<unknown>): Promise<QueueError | null> {
  return call.then(
    () => null,
    (error: QueueError) => error,
  )
}

export async function listOf<T>(items: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = []
  for await (const item of items) list.push(item)
  return list
}

export function lettersOf<T>(queue: Queue<T>): Promise<Array<DeadLetter<T>>> {
  return listOf(queue.deadLetters())
}
