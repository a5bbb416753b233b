/**
 * Another producer's job can fit `max.message.bytes`, although a copy with our headers does not.
 *
 * @module-tag ci
 */
import { createHash } from 'node:crypto'
import { expect, test } from 'vitest'
import { alterConfigs } from '#client/admin'
import type { Codec, Queue } from '../../src/libraries/queue/api.ts'
import { FinalError } from '../../src/libraries/queue/errors.ts'
import { failureOf, inWorld, lettersOf } from './queue-world.fixture.ts'
import type { QueueWorld } from './queue-world.fixture.ts'

const LIMIT_BYTES = 4_000
const RAW: Codec<Buffer> = { encode: (it) => it, decode: (it) => it }
/** Each fits the limit as `world.produce` writes it, which is with gzip. */
const TEXT = Buffer.alloc(3 * LIMIT_BYTES, 'text')
const NOISE = noise(LIMIT_BYTES - 100)

function noise(outputLength: number): Buffer {
  return createHash('shake256', { outputLength }).digest()
}

async function setLimit(world: QueueWorld, bytes: number, topics = ['q', 'q.delayed']) {
  const setting = { name: 'max.message.bytes', value: String(bytes) }
  for (const name of topics)
    await alterConfigs(world.client(), { kind: 'topic', name }, [setting], false)
  await world.sleep(500)
}

function open(world: QueueWorld, client = world.client()): Promise<Queue<Buffer>> {
  return world.open('q', { codec: RAW }, client)
}

/** Returns the job's id. */
async function addForeignJob(world: QueueWorld, value: Buffer): Promise<string | undefined> {
  await open(world)
  await setLimit(world, LIMIT_BYTES)
  await world.produce('q', value)
  for await (const { id } of (await open(world)).jobs('waiting')) return id
  return undefined
}

async function runAll(world: QueueWorld) {
  const [queue, runs] = [await open(world), [] as Array<{ id: string; value: Buffer }>]
  queue.work(({ id, value }) => void runs.push({ id, value }))
  await queue.idle({ delayed: true })
  await queue.close()
  return runs
}

async function startJob(world: QueueWorld, queue: Queue<Buffer>): Promise<void> {
  let hasStarted = false
  queue.work(() => new Promise(() => (hasStarted = true)))
  await world.until(() => hasStarted)
}

/** Each makes a worker or a call write the waiting job again. */
const COPIES: Record<string, (world: QueueWorld) => Promise<unknown>> = {
  async 'a close'(world) {
    const queue = await open(world)
    await startJob(world, queue)
    await queue.close({ timeoutMs: 100 })
  },
  async 'a crash'(world) {
    const { client, kill } = world.program()
    await startJob(world, await open(world, client))
    kill()
  },
  async 'a failure'(world) {
    const queue = await open(world)
    queue.work(() => Promise.reject(new Error('busy')), { pauseMs: 3_000 })
    await world.until(() => world.reports.length > 0)
    await queue.close()
  },
  async 'the retry of its dead letter'(world) {
    const queue = await open(world)
    queue.work(() => Promise.reject(new FinalError('never')))
    await world.until(() => world.reports.length > 0)
    await queue.close()
    const count = await (await open(world)).retryDeadLetters()
    expect(count).toBe(1 - (await lettersOf(await open(world))).length)
  },
  'an erasure': async (world) => (await open(world)).erase(),
}

test.for(Object.keys(COPIES))('a job that fits only compressed runs after %s', (cause) =>
  inWorld(async (world) => {
    const id = await addForeignJob(world, TEXT)
    await COPIES[cause]?.(world)
    expect(await runAll(world)).toEqual([{ id, value: TEXT }])
    expect(await lettersOf(await open(world))).toEqual([])
  })(),
)

test.for(Object.keys(COPIES).slice(0, -1))(
  'a job whose copy cannot fit is reported as dead after %s, and runs with a higher limit',
  (cause) =>
    inWorld(async (world) => {
      const id = await addForeignJob(world, NOISE)
      await COPIES[cause]?.(world)
      expect(await runAll(world)).toEqual([])
      expect(world.reports).toMatchObject([{ code: 'JOB_DEAD', jobId: id }])
      if (cause === 'a failure')
        expect(world.reports[0]?.message).toContain('Error: busy. The job is too large')
      expect(await lettersOf(await open(world))).toMatchObject([
        {
          error: expect.stringContaining(
            "Raise max.message.bytes of the topics 'q' and 'q.delayed'",
          ),
        },
      ])
      await setLimit(world, 2 * LIMIT_BYTES)
      expect(await (await open(world)).retryDeadLetters()).toBe(1)
      expect(await runAll(world)).toEqual([{ id, value: NOISE }])
    })(),
)

test(
  'erase refuses to begin while a job waits whose copy cannot fit',
  inWorld(async (world) => {
    const id = await addForeignJob(world, NOISE)
    const queue = await open(world)
    expect(await failureOf(queue.erase())).toMatchObject({ code: 'TOO_LARGE', jobId: id })
    expect(await runAll(world)).toEqual([{ id, value: NOISE }])
    await queue.erase()
  }),
)

test(
  'a delayed job that no longer fits a lowered limit stops erase, and is reported when it is due',
  inWorld(async (world) => {
    const first = await open(world)
    const id = await first.add(noise(LIMIT_BYTES), { delayMs: 20_000 })
    await first.cancel(await first.add(Buffer.of(1), { id: 'cancelled', delayMs: 20_000 }))
    await setLimit(world, LIMIT_BYTES)
    const erasing = (await open(world)).erase()
    expect(await failureOf(erasing)).toMatchObject({ code: 'TOO_LARGE', jobId: id })
    expect(await runAll(world)).toEqual([])
    expect(world.reports).toMatchObject([{ code: 'JOB_DEAD', jobId: id }])
  }),
)

test(
  'a dead letter keeps a value that fits its topic only compressed',
  inWorld(async (world) => {
    await addForeignJob(world, TEXT)
    await setLimit(world, LIMIT_BYTES, ['dlq.q'])
    const queue = await open(world)
    queue.work(() => Promise.reject(new FinalError('never')))
    await queue.idle()
    expect(await lettersOf(queue)).toMatchObject([{ value: TEXT }])
  }),
)

test(
  'a job that the broker refuses after it has removed the compression becomes a dead letter',
  inWorld(async (world) => {
    const id = await addForeignJob(world, TEXT)
    const setting = { name: 'compression.type', value: 'uncompressed' }
    await alterConfigs(world.client(), { kind: 'topic', name: 'q' }, [setting], false)
    await COPIES['a close']?.(world)
    expect(await lettersOf(await open(world))).toMatchObject([{ id, value: TEXT }])
  }),
)
