/**
 * Brokers that disagree about `backup.retention.ms`, on whole simulated nodes.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { ArchiveReader } from '#storage/archive'
import { ClusterClient } from '#client'
import { unregisterBroker } from '#client/admin'
import { cluster } from '../../node/storage/nodes.fixture.ts'
import { BACKUP, BOTH, reportOf, settle, storeFor } from './service.fixture.ts'

const SHORT = { 'backup.retention.ms': '2000' }
/** Long enough for the short retention to delete every earlier point. */
const CLEANING_MS = 8_000

/** Broker 2 archives with a long retention, and stops. Broker 1 has the short one, and takes over. */
async function afterTakeover(longMs: number) {
  const settings = { ...BACKUP, 'backup.retention.ms': String(longMs) }
  const [short, long] = await cluster([BOTH, 'broker'], settings)
  const store = storeFor(short, long)
  const pointIds = async (): Promise<string[]> => {
    const reading = ArchiveReader.open(short.io, store, {}).then((reader) => reader.points())
    return (await settle(short, reading)).map(({ id }) => id)
  }
  await short.start({}, [long])
  await short.create('t', [1])
  await short.stop()
  await short.start(SHORT)
  await short.pass(3_000)
  expect(await reportOf(long)).toMatchObject({ role: 'archiver' })
  const history = await pointIds()
  await long.stop()
  /** Which of the earlier points are left after the archiver has written new ones for a while. */
  const historyLeft = async (): Promise<string[]> => {
    for (let passedMs = 0; passedMs < CLEANING_MS; passedMs += 500) {
      await short.produce('t')
      await short.pass(500)
    }
    return (await pointIds()).filter((id) => history.includes(id))
  }
  expect(history.length).toBeGreaterThan(0)
  expect(await historyLeft()).toEqual(history)
  return { short, long, historyLeft }
}

test('the archiver keeps points for the retention of a broker that is down, until that broker has a shorter one', async () => {
  const { short, long, historyLeft } = await afterTakeover(400 * 86_400_000)
  expect(await reportOf(short)).toMatchObject({
    retentionMs: 400 * 86_400_000,
    brokerRetentions: [
      { brokerId: 1, retentionMs: 2_000 },
      { brokerId: 2, retentionMs: 400 * 86_400_000 },
    ],
  })
  await long.start(SHORT)
  expect(await historyLeft()).toEqual([])
  expect(await reportOf(short)).toMatchObject({ retentionMs: 2_000, troubles: [] })
})

test('the archiver keeps all points for a broker with a retention of -1, until that broker is unregistered', async () => {
  const { short, historyLeft } = await afterTakeover(-1)
  const client = new ClusterClient(short.io as never, [{ host: 'm1', port: 9092 }], 30_000, 'test')
  await settle(short, unregisterBroker(client, 2))
  expect(await historyLeft()).toEqual([])
})

test('an archiver that runs adopts the longer retention of a broker that joins', async () => {
  const [short, long] = await cluster([BOTH, 'broker'], { ...BACKUP, ...SHORT })
  const store = storeFor(short, long)
  await short.start()
  await short.create('t', [1])
  await long.start({ 'backup.retention.ms': '3600000' })
  await short.pass(2_000)
  const deleteCount = store.counts.delete
  for (let passedMs = 0; passedMs < CLEANING_MS; passedMs += 500) {
    await short.produce('t')
    await short.pass(500)
  }
  expect(store.counts.delete).toBe(deleteCount)
  expect(await reportOf(short)).toMatchObject({ retentionMs: 3_600_000, troubles: [] })
})
