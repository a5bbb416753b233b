/** Sets the coordinators' keys by name, to check that each one reaches the code that obeys it. */
import { expect, onTestFinished, test } from 'vitest'
import { checkError } from '#client'
import { alterConfigs, askCoordinator, describeTopicConfigs } from '#client/admin'
import { commitOffsets, outsider } from '#client/offsets'
import { listTransactions } from '#client/transactions'
import { explainDurability, gatherTopics } from '#operations/doctor'
import type { TestCluster } from '#app/testing'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { client, cluster, connected, PATIENT } from './clusters.fixture.ts'

const STATE = '__transaction_state'
const OFFSETS = '__consumer_offsets'

function adminOf({ addresses }: TestCluster): TestClient {
  const admin = new TestClient(addresses.join(','), PATIENT.timeout)
  onTestFinished(() => admin.close())
  return admin
}

/** Commits one transaction, which also creates `__transaction_state`. */
async function transact(kafka: TestCluster, transactionTimeout = 60_000): Promise<void> {
  const producer = await connected(
    client(kafka).producer({ transactionalId: 'shop', transactionTimeout }),
  )
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'orders', messages: [{ value: 'tea' }] })
  await transaction.commit()
}

/** Commits an offset for a group without members, which also creates `__consumer_offsets`. */
async function commitOffset(kafka: TestCluster): Promise<void> {
  const offsets = [{ topic: 'orders', partition: 0, offset: 0 }]
  await askCoordinator(adminOf(kafka), 'billing', async (coordinator) => {
    for (const { errorCode } of await commitOffsets(coordinator, outsider('billing'), offsets))
      checkError(errorCode, 'commit')
  })
}

async function idCount(admin: TestClient): Promise<number> {
  return (await listTransactions(admin, {})).length
}

test('transaction.max.timeout.ms limits the timeout that a producer may ask for', async () => {
  const kafka = await cluster({ brokers: 1, config: { 'transaction.max.timeout.ms': 70_000 } })
  await expect(transact(kafka, 70_001)).rejects.toMatchObject({
    type: 'INVALID_TRANSACTION_TIMEOUT',
  })
  await transact(kafka, 70_000)
})

test('transactional.id.expiration.ms removes an unused id', async () => {
  const kafka = await cluster({
    brokers: 1,
    config: { 'transactional.id.expiration.ms': 3_600_000 },
  })
  const admin = adminOf(kafka)
  await transact(kafka)
  await kafka.time.skip('50 minutes')
  expect(await idCount(admin)).toBe(1)
  await kafka.time.skip('20 minutes')
  expect(await idCount(admin)).toBe(0)
})

// The test above shows that the test cluster's short interval applies. A skip moves no such timer.
test(
  'transaction.remove.expired.transaction.cleanup.interval.ms delays that removal',
  { tags: 'ci' },
  async () => {
    const config = { 'transaction.remove.expired.transaction.cleanup.interval.ms': 2_000_000_000 }
    const kafka = await cluster({ brokers: 1, config })
    await transact(kafka)
    await kafka.time.skip('8 days')
    expect(await idCount(adminOf(kafka))).toBe(1)
  },
)

test('transaction.state.log.segment.bytes becomes segment.bytes of the topic', async () => {
  const config = { 'transaction.state.log.segment.bytes': 2_000_000 }
  const kafka = await cluster({ brokers: 1, config })
  await transact(kafka)
  const configs = await describeTopicConfigs(adminOf(kafka), [STATE], ['segment.bytes'])
  expect(configs.get(STATE)).toMatchObject([{ value: '2000000' }])
})

test('offsets.retention.minutes removes the offsets of an empty group', async () => {
  const kafka = await cluster({ brokers: 1, config: { 'offsets.retention.minutes': 60 } })
  await commitOffset(kafka)
  await kafka.time.skip('50 minutes')
  expect(await kafka.group('billing').offsets()).toHaveLength(1)
  await kafka.time.skip('20 minutes')
  expect(await kafka.group('billing').offsets()).toEqual([])
})

test(
  'explain durability knows when the internal topics flush for transactions',
  { tags: 'ci' },
  async () => {
    const kafka = await cluster({ brokers: 1, config: { 'log.flush.before.ack': 'false' } })
    const admin = adminOf(kafka)
    const set = (name: string, value: string | null) =>
      alterConfigs(admin, { kind: 'topic', name }, [{ name: 'flush.before.ack', value }], false)
    const verdicts = (...names: string[]) =>
      expect.poll(async () => {
        const topics = await gatherTopics(admin, names)
        return topics.map((topic) => {
          const { statements } = explainDurability(topic, new Map(), 'all')
          return statements.find(({ failure }) => failure === 'powerOfAllNodes')?.verdict
        })
      })
    await commitOffset(kafka)
    await set('orders', 'true')
    await verdicts(OFFSETS, 'orders').toEqual(['may lose', 'kept'])
    await transact(kafka)
    await verdicts(OFFSETS, STATE).toEqual(['may lose', 'kept'])
    await set(STATE, 'false')
    await verdicts(STATE).toEqual(['kept'])
    await set(OFFSETS, 'false')
    await verdicts(STATE).toEqual(['may lose'])
  },
)

test(
  'doctor and explain durability name flushed offsets beside unflushed topics, and the cure',
  { tags: 'ci' },
  async () => {
    const topics = { orders: {}, invoices: {} }
    const kafka = await cluster({ brokers: 1, topics, config: { 'log.flush.before.ack': 'false' } })
    const run = async (command: string) =>
      (await highwater([...command.split(' '), '-b', kafka.addresses.join(',')])).stdout
    const bothName = async (whose: string | undefined) => {
      for (const command of ['explain durability -t invoices', 'doctor']) {
        const said = async () =>
          /offsets of (.*?) are flushed at once/.exec(await run(`${command} --format json`))?.[1]
        await expect.poll(said, PATIENT).toBe(whose)
      }
    }
    await commitOffset(kafka)
    await transact(kafka)
    await bothName(undefined)
    await run('config set topic orders flush.before.ack=true')
    await bothName(undefined)
    await run(`config set topic ${OFFSETS} flush.before.ack=true`)
    await bothName('all groups')
    const text = await run('explain durability -t invoices')
    const cure = /'highwater (config set topic <topic>.*?)'/.exec(text)?.[1] ?? ''
    await run(cure.replace('<topic>', 'invoices'))
    await bothName(undefined)
  },
)
