/**
 * A replica that has lost records does not lead while another one has them.
 *
 * @module-tag ci
 */
import { describe, expect, test, vi } from 'vitest'
import { DiskError } from '#foundation/io'
import type { AsyncDisk } from '#foundation/io'
import {
  DeleteRecordsRequest,
  DeleteRecordsResponse,
  UpdateFeaturesRequest,
  UpdateFeaturesResponse,
} from '#kafka/protocol'
import { cluster } from './nodes.fixture.ts'
import type { TestNode } from './nodes.fixture.ts'

const SEGMENT = '/a/t-0/00000000000000000000.log'
const RECORDS = 5
const SETTINGS = {
  'min.insync.replicas': '2',
  'log.flush.before.ack': 'true',
  'replica.high.watermark.checkpoint.interval.ms': '100',
  'broker.session.timeout.ms': '2000',
  'broker.heartbeat.interval.ms': '1000',
  'metadata.max.idle.interval.ms': '0',
  'log.dir.reserve.bytes': '0',
  'log.flush.journal.bytes': '1048576',
}
/** Longer than a replica waits for a broker that is down. */
const LONG_MS = 2_500
/** By then the segments are flushed, and the checkpoints say so. */
const FLUSHED_MS = 70_000

/** A controller and three brokers with the partition `t-0`, which the first of them leads. */
async function started(settings: Record<string, string> = {}) {
  const roles = ['controller', 'broker', 'broker', 'broker'] as const
  const [controller, ...brokers] = await cluster(roles, { ...SETTINGS, ...settings })
  await controller.start({}, brokers)
  await brokers[0].create('t', [2, 3, 4])
  return brokers
}

async function enableElr(node: TestNode): Promise<void> {
  const featureUpdates = [{ feature: 'eligible.leader.replicas.version', maxVersionLevel: 1 }]
  await node.ask((to) => to.send(UpdateFeaturesRequest, UpdateFeaturesResponse, { featureUpdates }))
}

async function fill(leader: TestNode, count = RECORDS): Promise<void> {
  for (let i = 0; i < count; i++) expect(await leader.produce('t')).toBeTypeOf('number')
}

/** Kills the leader last, so that it is the one replica that the controller may elect. */
async function killAll(brokers: readonly TestNode[]): Promise<void> {
  for (const node of brokers.toReversed()) {
    node.kill()
    await node.pass(500)
  }
}

/** Takes the journal and the last records away. The checkpoints still say how many there were. */
function shorten(node: TestNode, count: number): void {
  node.disk.removeTree('/a/highwater.journal')
  const bytes = node.disk.readFile(SEGMENT)
  node.disk.writeFile(SEGMENT, bytes.subarray(0, (bytes.length / RECORDS) * (RECORDS - count)))
}

/** A stopped cluster whose brokers have lost so many records each, and can tell. */
async function shortened(
  counts: readonly number[],
  settings: Record<string, string> = {},
  upMs = 700,
) {
  const brokers = await started(settings)
  await fill(brokers[0])
  // The followers hear of the last commit, and all checkpoint it.
  await brokers[0].pass(upMs)
  await killAll(brokers)
  for (const [i, node] of brokers.entries()) shorten(node, counts[i] ?? 0)
  return brokers
}

/** Until the result is restored, no disk has room for a loss marker. */
function refuseLossMarkers({ disk }: TestNode) {
  const everyDisk: AsyncDisk = Object.getPrototypeOf(disk)
  const rename = everyDisk.renameAsync
  const spy = vi.spyOn(everyDisk, 'renameAsync')
  return spy.mockImplementation(async function (this: AsyncDisk, from, to) {
    if (to.endsWith('/highwater.lost')) throw new DiskError('NO_SPACE', 'rename', to)
    return rename.call(this, from, to)
  })
}

const imageOn = (node: TestNode) => node.running.metadata.image.topics.byName('t')?.partitions[0]
const linesOf = ({ log }: TestNode, event: string) => log.filter((line) => line.includes(event))

/** The offset that the next record gets. All these brokers must be in sync. */
async function nextOffset(...brokers: [TestNode, ...TestNode[]]) {
  await brokers[0].pass(LONG_MS)
  const image = imageOn(brokers[0])
  expect(image?.isr.toSorted((a, b) => a - b)).toEqual(brokers.map(({ id }) => id))
  return brokers.find(({ id }) => id === image?.leader)?.produce('t')
}

describe('the last leader hands over to a replica with all records', () => {
  test('if it has lost its journal and its last batches', async () => {
    const [two, three, four] = await shortened([2])
    await two.start({}, [three, four])
    expect(await nextOffset(two, three, four)).toBe(RECORDS)
    expect(linesOf(two, 'partition.yielded')).toEqual([expect.stringContaining('at offset 3')])
  })

  test.each(['running', 'stopped'])('if its disk went back to when it was %s', async (when) => {
    const [two, three, four] = await started()
    await fill(two, 2)
    if (when === 'stopped') for (const node of [four, three, two]) await node.stop()
    const snapshot = two.machine.volume.snapshot('/a')
    if (when === 'stopped') await two.start({}, [three, four])
    await fill(two, RECORDS - 2)
    for (const node of [four, three, two]) await node.stop()
    two.machine.volume.restore(snapshot)
    // A clean stop before the comparison must not make the next start trust the log.
    await two.start()
    await two.stop()
    await two.start({}, [three, four])
    expect(await nextOffset(two, three, four)).toBe(RECORDS)
  })

  test('if only its folder is an older copy, after a clean stop', async () => {
    const [two, three, four] = await started()
    await fill(two, 2)
    const snapshot = two.machine.volume.snapshot('/a/t-0')
    await fill(two, RECORDS - 2)
    for (const node of [four, three, two]) await node.stop()
    two.machine.volume.restore(snapshot)
    await two.start({}, [three, four])
    expect(await nextOffset(two, three, four)).toBe(RECORDS)
  })

  test.each(['/a/t-0', '/a'])('if %s is gone', async (path) => {
    const [two, three, four] = await shortened([])
    two.disk.removeTree(path)
    await two.format()
    await two.start({}, [three, four])
    expect(await nextOffset(two, three, four)).toBe(RECORDS)
  })

  test('with eligible leader replicas, however late the others start', async () => {
    const [two, three, four] = await started()
    await enableElr(two)
    await fill(two)
    await killAll([two, three, four])
    shorten(two, 2)
    await two.start()
    await two.pass(LONG_MS)
    expect(imageOn(two)).toMatchObject({ leader: -1, lastKnownElr: [2] })
    await three.start({}, [four])
    expect(await nextOffset(two, three, four)).toBe(RECORDS)
  })
})

describe('a replica whose last batches are damaged', () => {
  const EPOCHS = '/a/t-0/leader-epoch-checkpoint'
  const COMMITS = '/a/replication-offset-checkpoint'

  /** Keeps so many batches and half of the next, and the log's epochs as they were in `epochs`. */
  function tear(node: TestNode, count: number, epochs: Buffer): void {
    node.disk.removeTree('/a/highwater.journal')
    const bytes = node.disk.readFile(SEGMENT)
    node.disk.writeFile(SEGMENT, bytes.subarray(0, (bytes.length / RECORDS) * (count + 0.5)))
    node.disk.writeFile(EPOCHS, epochs)
  }

  function segmentsOf(node: TestNode): Buffer {
    const files = [...node.files('/a/t-0')].toSorted(([a], [b]) => a.localeCompare(b))
    return Buffer.concat(files.flatMap(([name, bytes]) => (name.endsWith('.log') ? [bytes] : [])))
  }

  /** A stopped cluster whose last three records have a later epoch than the first two. */
  async function withTwoEpochs() {
    const [two, three, four] = await started()
    await fill(two, 2)
    for (const node of [four, three, two]) await node.stop()
    const firstEpoch = two.disk.readFile(EPOCHS)
    const firstCommits = four.disk.readFile(COMMITS)
    await two.start({}, [three, four])
    await two.pass(LONG_MS)
    await fill(two, RECORDS - 2)
    await two.pass(FLUSHED_MS)
    await killAll([two, three, four])
    // The followers have not heard that the last records are committed.
    for (const { disk } of [three, four]) disk.writeFile(COMMITS, firstCommits)
    return { two, three, four, firstEpoch, records: four.disk.readFile(SEGMENT) }
  }

  test.each([1, 2])(
    'does not make the others cut the epoch that it hides (%i torn)',
    async (torn) => {
      const { two, three, four, firstEpoch, records } = await withTwoEpochs()
      for (const node of [two, three].slice(0, torn)) tear(node, 1, firstEpoch)
      await two.start({}, [three, four])
      expect(await nextOffset(two, three, four)).toBe(RECORDS)
      for (const node of [two, three, four])
        expect(segmentsOf(node).subarray(0, records.length).equals(records)).toBe(true)
    },
  )

  test.each(['leader', 'follower'])('copies them again if a %s knows no epoch', async (role) => {
    const { two, three, four, records } = await withTwoEpochs()
    const torn = role === 'leader' ? two : three
    tear(torn, 0, Buffer.from('0\n0\n'))
    await two.start({}, [three, four])
    expect(await nextOffset(two, three, four)).toBe(RECORDS)
    expect(segmentsOf(torn).subarray(0, records.length).equals(records)).toBe(true)
  })

  test.each([false, true])(
    'does not lead before it has copied them (restart: %s)',
    async (restarts) => {
      const [two, three, four] = await started()
      await enableElr(two)
      await fill(two)
      await two.pass(FLUSHED_MS)
      for (const node of [four, three]) await node.stop()
      tear(three, 0, Buffer.from('0\n0\n'))
      // The leader dies as soon as the eligible replica has dropped its damaged end.
      await three.begin()
      for (let i = 0; i < 50_000 && linesOf(three, 'are damaged, and').length === 0; i++)
        await three.pass(0.1)
      two.kill()
      await three.pass(LONG_MS)
      if (restarts) await three.stop().then(() => three.start())
      await three.pass(LONG_MS)
      expect(imageOn(three)?.leader).toBe(-1)
      await two.start({}, [four])
      expect(await nextOffset(two, three, four)).toBe(RECORDS)
      await three.pass(1_000)
      expect(three.disk.exists('/a/t-0/highwater.lost')).toBe(false)
    },
  )

  test('keeps them until the disk has room for the loss marker', async () => {
    const { two, three, four, records } = await withTwoEpochs()
    tear(three, 0, Buffer.from('0\n0\n'))
    using full = refuseLossMarkers(three)
    await two.start({}, [three, four])
    await two.pass(LONG_MS)
    expect(linesOf(three, 'are damaged, and')).toEqual([])
    full.mockRestore()
    await two.pass(10 * LONG_MS)
    expect(linesOf(three, 'are damaged, and')).toHaveLength(1)
    expect(segmentsOf(three).subarray(0, records.length).equals(records)).toBe(true)
  })

  test('waits for the replica that can read them', async () => {
    const { two, three, four, firstEpoch } = await withTwoEpochs()
    tear(two, 1, firstEpoch)
    tear(three, 3, firstEpoch)
    await two.start({}, [three])
    await two.pass(LONG_MS)
    expect(imageOn(two)?.leader).toBe(-1)
    await four.start()
    expect(await nextOffset(two, three, four)).toBe(RECORDS)
  })
})

describe('a replica that knows that it is short', () => {
  test('waits for the others, also after a restart, until one has the records', async () => {
    const [two, three, four] = await shortened([2, 1])
    await two.start({}, [three])
    await two.pass(LONG_MS)
    const cause = /ends at offset 3.* reached 5.* waits for broker 4.*--accept-data-loss/
    expect(linesOf(two, 'partition.waiting')).toEqual([expect.stringMatching(cause)])
    two.kill()
    await two.start()
    await two.pass(LONG_MS)
    expect(imageOn(two)?.leader).toBe(-1)
    await four.start()
    expect(await nextOffset(two, three, four)).toBe(RECORDS)
  })

  test.each([
    [2, 1],
    [1, 2],
  ])('gives way to a forced election, which the longest log wins (%i, %i)', async (...counts) => {
    const [two, three] = await shortened(counts)
    await two.start({}, [three])
    await two.pass(LONG_MS)
    await two.electUnclean('t')
    expect(await nextOffset(two, three)).toBe(RECORDS - 1)
  })

  test.each([
    ['before it has withdrawn', 0],
    ['after it has withdrawn', LONG_MS],
  ])('remembers how much it lacks through a clean restart %s', async (_, upMs) => {
    const [two, three] = await shortened([2])
    await two.start()
    await two.pass(upMs)
    await two.stop()
    await two.start()
    await two.pass(LONG_MS)
    expect(imageOn(two)?.leader).toBe(-1)
    await three.start()
    await three.pass(LONG_MS)
    expect(await nextOffset(two, three)).toBe(RECORDS)
    await two.pass(1_000)
    expect(two.disk.exists('/a/t-0/highwater.lost')).toBe(false)
  })

  test('leads after a forced election if it is alone', async () => {
    const [two] = await shortened([2], { 'min.insync.replicas': '1' })
    await two.start()
    await two.pass(LONG_MS)
    expect(imageOn(two)?.leader).toBe(-1)
    await two.electUnclean('t')
    expect(await nextOffset(two)).toBe(RECORDS - 2)
  })

  test('does not wait for good if the topic allows unclean elections', async () => {
    const [two, three] = await shortened([2, 1], { 'unclean.leader.election.enable': 'true' })
    await two.start({}, [three])
    expect(await nextOffset(two, three)).toBe(RECORDS - 1)
  })

  test('waits for the operator if all have lost flushed records, and then the longest leads', async () => {
    const [two, three, four] = await shortened([3, 2, 1], {}, FLUSHED_MS)
    await two.start({}, [three, four])
    await two.pass(40_000)
    expect(imageOn(two)).toMatchObject({ leader: -1 })
    await two.electUnclean('t')
    expect(await nextOffset(two, three, four)).toBe(RECORDS - 1)
  })

  test.each(['before', 'after'])(
    'remembers a loss that it found on a full disk, if it has room again %s a restart',
    async (when) => {
      const [two, three, four] = await shortened([3, 2, 1], {}, FLUSHED_MS)
      using full = refuseLossMarkers(two)
      await two.start({}, [three, four])
      await two.pass(LONG_MS)
      if (when === 'before') full.mockRestore()
      await two.pass(10 * LONG_MS)
      expect(linesOf(two, 'it is an older copy')).toHaveLength(1)
      for (const node of [four, three, two]) await node.stop()
      full.mockRestore()
      await two.start({}, [three, four])
      await two.pass(40_000)
      expect(imageOn(two)).toMatchObject({ leader: -1 })
      await two.electUnclean('t')
      expect(await nextOffset(two, three, four)).toBe(RECORDS - 1)
    },
  )

  test('goes on by itself once any replica has its files back', async () => {
    const [two, three, four] = await shortened([], {}, FLUSHED_MS)
    const records = four.disk.readFile(SEGMENT)
    for (const node of [two, three, four]) shorten(node, RECORDS)
    await two.start({}, [three, four])
    await two.pass(LONG_MS)
    expect(imageOn(two)?.leader).toBe(-1)
    await four.stop()
    four.disk.writeFile(SEGMENT, records)
    await four.start()
    expect(await nextOffset(two, three, four)).toBe(RECORDS)
  })

  test('lets the longest log lead if all are short, and says what is lost', async () => {
    const [two, three, four] = await shortened([3, 2, 1])
    await two.start({}, [three, four])
    expect(await nextOffset(two, three, four)).toBe(RECORDS - 1)
    const loss = /^error .* ends at offset 4, but the partition had reached 5/
    expect(linesOf(four, 'partition.shortened')).toEqual([expect.stringMatching(loss)])
  })
})

test('a follower that is back too late keeps the committed records that it must cut', async () => {
  const [two, three, four] = await shortened([2, 2])
  const lost = four.disk.readFile(SEGMENT).subarray(two.disk.readFile(SEGMENT).length)
  await two.start({}, [three])
  await two.pass(LONG_MS)
  await two.electUnclean('t')
  await four.start()
  expect(await nextOffset(two, three, four)).toBe(RECORDS - 2)
  const path =
    /^error log.lost: .* copied to (.*-stray)$/m.exec(four.log.join('\n'))?.[1] ?? '/none'
  expect(four.files(path)).toEqual(new Map([['00000000000000000003.log', lost]]))
})

test('a whole replica waits only briefly for one that stays down', async () => {
  const [two, three] = await shortened([])
  await two.start({}, [three])
  expect(await nextOffset(two, three)).toBe(RECORDS)
  expect([imageOn(two)?.leader, two.warnings]).toEqual([2, []])
})

test.each(['flushed its longer log', 'copied newer records'])(
  'deleted records stay deleted after a power cut, if a replica that was down has %s',
  async (story) => {
    const brokers = await started({ 'log.flush.before.ack': 'false' })
    const [two, three, four] = brokers
    await fill(two, 2)
    await two.pass(6_000)
    await fill(two, 2)
    await four.stop()
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 1 }] }]
    const answer = await two.ask((to) =>
      to.send(DeleteRecordsRequest, DeleteRecordsResponse, { topics, timeoutMs: 5_000 }),
    )
    expect(answer.topics[0]?.partitions[0]?.lowWatermark).toBe(1)
    const effect = { kind: 'delay', delayMs: 3_000 } as const
    const removeFault = four.machine.volume.inject({
      operations: ['sync'],
      path: /log-start/,
      effect,
    })
    if (story === 'copied newer records') {
      await fill(two, 2)
      await four.start()
    }
    for (const { machine } of brokers) machine.powerCut(0)
    removeFault()
    for (const { machine } of brokers) machine.powerOn()
    await two.pass(LONG_MS)
    await two.start({}, [three, four])
    expect(await nextOffset(...brokers)).toBeGreaterThanOrEqual(4)
    for (const { machine } of brokers) {
      const { disk } = machine.process('reader').io
      expect(String(disk.readFile('/a/log-start-offset-checkpoint'))).toContain('t 0 1')
    }
  },
)
