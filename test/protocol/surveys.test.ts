/** Produce requests whose batches are with other threads. Here the test decides when a job ends. */
import { expect, test } from 'vitest'
import type { Io } from '#foundation/io'
import { errorCodes, ProduceRequest } from '#kafka/protocol'
import { buildBatch, readRecords, wholeBatches } from '#kafka/records'
import type { Codec } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import { ask, errorsIn, grant, requestOf, valuesIn } from '../harness/permissions/requests.ts'
import { Scene, throttleOf } from '../quotas/scene.fixture.ts'

/** Ends a job. A thread that dies has no result. */
type End = (outcome?: { readonly isLost?: boolean; readonly spentMs?: number }) => void

function withJobs(work: (scene: Scene, jobs: End[]) => Promise<void>): () => Promise<void> {
  return () => {
    const scene = new Scene()
    const jobs: End[] = []
    const openJobPool: Io['openJobPool'] = ({ job }) => ({
      offer(bytes, done) {
        const result = job(bytes)
        jobs.push(({ isLost = false, spentMs = 0 } = {}) => done(isLost ? null : result, spentMs))
        return true
      },
      close() {},
    })
    scene.node(1).openJobPool = openJobPool
    return scene.run(async () => {
      await scene.start(1)
      await scene.change('CreateTopics', {})
      await scene.change('CreateAcls', { creations: [grant('alice', 'ALL TOPIC')] })
      await work(scene, jobs)
    })
  }
}

function fieldsOf(value: string, codec: Codec = 'lz4') {
  const records = buildBatch([{ key: null, value: Buffer.from(value) }], { codec })
  return { records, transactionalId: null }
}

function produce(client: NodeConnection, value: string, codec?: Codec): Promise<unknown> {
  return ask(client, 'Produce', fieldsOf(value, codec), 12)
}

async function storedValues(client: NodeConnection): Promise<string[]> {
  const [bytes] = valuesIn(await ask(client, 'Fetch', {}, 12), /^records$/) as [Buffer]
  return [...wholeBatches(bytes)].flatMap((header) =>
    readRecords(bytes, header).map(({ value }) => String(value)),
  )
}

test(
  'the requests of a connection keep their order, however their jobs end',
  withJobs(async (scene, jobs) => {
    const client = await scene.user('alice')
    const produced = [
      produce(client, 'a'),
      produce(client, 'b', 'uncompressed'),
      produce(client, 'c'),
      produce(client, 'd'),
    ]
    const seenBehind = storedValues(client)
    await scene.until(() => jobs.length === 3)
    jobs.pop()?.()
    jobs.pop()?.({ isLost: true })
    await scene.sleep(100)
    expect(await storedValues(await scene.user('alice'))).toEqual([])
    jobs.pop()?.()
    expect(valuesIn(await Promise.all(produced), /^baseOffset$/)).toEqual([0, 1, 2, 3])
    expect(await seenBehind).toEqual(['a', 'b', 'c', 'd'])
  }),
)

test(
  'a batch meets the rules and the topic that hold when its job has ended',
  withJobs(async (scene, jobs) => {
    const client = await scene.user('alice')
    const keyless = produce(client, 'a')
    const late = produce(client, 'b')
    await scene.until(() => jobs.length === 2)
    const configs = [{ name: 'cleanup.policy', configOperation: 0, value: 'compact' }]
    await scene.change('IncrementalAlterConfigs', { configs })
    jobs.shift()?.()
    expect(errorsIn(await keyless)).toEqual([errorCodes.INVALID_RECORD])
    await scene.change('DeleteTopics', {})
    jobs.shift()?.()
    expect(errorsIn(await late)).toEqual([errorCodes.UNKNOWN_TOPIC_OR_PARTITION])
  }),
)

test(
  'of a client that has left, only the records of acks=0 are appended',
  withJobs(async (scene, jobs) => {
    const client = await scene.user('alice')
    const created = await ask(client, 'Metadata', {}, 12)
    const [topicId] = valuesIn(created, /^topicId$/)
    client.sendUnanswered(
      ProduceRequest,
      requestOf('Produce', { ...fieldsOf('sent'), acks: 0, topicId }) as never,
    )
    const abandoned = produce(client, 'given up').catch(() => null)
    await scene.until(() => jobs.length === 2)
    client.close()
    await Promise.all([abandoned, scene.sleep(100)])
    for (const end of jobs) end()
    await scene.sleep(1_000)
    expect(await storedValues(await scene.user('alice'))).toEqual(['sent'])
  }),
)

test(
  'nothing is appended behind a request that closes its connection',
  withJobs(async (scene, jobs) => {
    const client = await scene.user('alice')
    const [topicId] = valuesIn(await ask(client, 'Metadata', {}, 12), /^topicId$/)
    // Opens the log. A request that waits for that fails only after the next has started.
    await produce(client, 'first', 'uncompressed')
    const damaged = fieldsOf('damaged')
    damaged.records.fill(0, damaged.records.length - 10)
    for (const fields of [damaged, fieldsOf('later')])
      client.sendUnanswered(
        ProduceRequest,
        requestOf('Produce', { ...fields, acks: 0, topicId }) as never,
      )
    await scene.until(() => jobs.length === 2)
    for (const end of jobs) end()
    await scene.sleep(1_000)
    expect(await storedValues(await scene.user('alice'))).toEqual(['first'])
  }),
)

test(
  "only a topic's writers occupy the threads, and pay for their time",
  withJobs(async (scene, jobs) => {
    const denied = await produce(await scene.user('bob'), 'a')
    expect([errorsIn(denied), jobs]).toEqual([[errorCodes.TOPIC_AUTHORIZATION_FAILED], []])
    await scene.setQuota({ user: 'alice' }, 'request_percentage', 10)
    const produced = produce(await scene.user('alice'), 'a')
    await scene.until(() => jobs.length === 1)
    jobs.pop()?.({ spentMs: 5_000 })
    expect(throttleOf(await produced)).toBeGreaterThan(0)
  }),
)
