/** What may happen while a log moves between log dirs. */
import { expect, test } from 'vitest'
import { sleep } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { buildBatch, readBatchHeader } from '#kafka/records'
import { seeds } from '../../../../test/harness/depth.ts'
import { encodePartitionMetadata } from '../dirs/partition-metadata.ts'
import { flushFully } from '../flush/log-flush.ts'
import { BY_COORDINATOR, EPOCH, marker, numbered, readAll } from '../logs.fixture.ts'
import { runCompaction, scrub } from '../maintenance.ts'
import type { PartitionLog } from '../partition-log.ts'
import { CONFIG, contentsOf, Scene, T0, TOPIC_ID } from './moving.fixture.ts'

const FUTURE = `/b/t-0.6d6f7665${'c'.repeat(24)}-future`

/** Runs `work` when about half of a log of 20 batches is copied, slowly. */
function halfway(work: (scene: Scene, log: PartitionLog) => Promise<void>): Promise<void> {
  const scene = new Scene()
  return scene.run(async () => {
    const { moves } = await scene.start()
    const log = await scene.log()
    scene.append(log, 20)
    scene.bytesPerSecond = 500
    await moves.request(T0, '/b')
    await scene.until(() => (moves.futureLogs()[0]?.offsetLag ?? 0) <= 10)
    await work(scene, log)
  })
}

/** The log must have the same contents after the move, and after a power cut. */
async function expectArrival(scene: Scene, log: PartitionLog): Promise<void> {
  const ended = scene.moveEnd()
  const before = await contentsOf(log)
  scene.bytesPerSecond = Infinity
  expect([await ended, log.logDir]).toEqual(['log.move.finished', '/b'])
  expect(await contentsOf(log)).toEqual(before)
  scene.crash('powerCut')
  await scene.start()
  expect(await contentsOf(await scene.log())).toEqual(before)
}

test.each<[string, (scene: Scene, log: PartitionLog) => Promise<unknown>]>([
  ['appends', async (scene, log) => scene.append(log, 9)],
  ['a deletion from the front', (_, log) => log.deleteRecordsBefore(6)],
  ['a new beginning', (_, log) => log.truncateFully(50)],
  [
    'other records in place of copied ones',
    (scene, log) => log.truncateTo(5).then(() => scene.append(log, 15, 100)),
  ],
])('the copy of a moving log follows %s', (_, change) =>
  halfway(async (scene, log) => {
    await change(scene, log)
    await expectArrival(scene, log)
  }),
)

test('the copy of a moving log follows a repair of bytes that it has already', async () => {
  const scene = new Scene()
  await scene.run(async () => {
    const { moves } = await scene.start()
    const log = await scene.log()
    scene.append(log, 20)
    const good = await readAll(log)
    await sleep(scene.io.clock, 120_000)
    scene.machine.volume.flipBit('/a/t-0/00000000000000000000.log', 70, 3)
    await scrub(log, async () => {})
    await scene.move('/b')
    // The damage has moved with the log.
    expect(log.damage).toMatchObject([{ offset: 0, file: '/b/t-0/00000000000000000000.log' }])
    scene.bytesPerSecond = 500
    await moves.request(T0, '/a')
    await scene.until(() => (moves.futureLogs()[0]?.offsetLag ?? 0) <= 10)
    for (const damage of log.damage) await log.repair(damage, async (at) => good[at] as Buffer)
    expect(await scene.moveEnd()).toBe('log.move.finished')
    expect([log.logDir, await readAll(log)]).toEqual(['/a', good])
  })
})

test('the copy of a moving log follows a running compaction, and the log may still have offset gaps', async () => {
  const scene = new Scene()
  const config = { ...CONFIG, cleanupCompact: true }
  await scene.run(async () => {
    const { moves } = await scene.start({ configOf: () => config })
    const log = await scene.log(config)
    for (let count = 0; count < 30; count++) {
      const buffer = buildBatch([{ key: Buffer.from([count % 3]), value: Buffer.alloc(20) }], {
        timestampMs: 1,
      })
      log.append({ buffer, header: readBatchHeader(buffer, 0) }, EPOCH)
    }
    log.highWatermark = 30
    await sleep(scene.io.clock, 6000)
    const context = { nowMs: 2, isFullyReplicated: true }
    const { needsCompaction, firstUncleanableOffset: offsetEnd } = await log.planCompaction(context)
    scene.bytesPerSecond = 1000
    await moves.request(T0, '/b')
    await scene.until(() => (moves.futureLogs()[0]?.offsetLag ?? 0) <= 15)
    expect([needsCompaction, (await log.planCompaction(context)).needsCompaction]).toEqual([
      true,
      false,
    ])
    const limits = { dedupeBufferBytes: 1 << 16, dedupeBufferLoadFactor: 0.9, chunkBytes: 4096 }
    await runCompaction(log, {
      ...context,
      ...limits,
      firstUncleanableOffset: offsetEnd,
      throttle: async () => {},
    })
    expect((await readAll(log)).length).toBeLessThan(15)
    await expectArrival(scene, log)
    expect(scene.disk.readFile('/b/cleaner-offset-checkpoint').toString()).toContain(
      `t 0 ${offsetEnd}`,
    )
  })
})

test('aborted and open transactions move with the log', () =>
  halfway(async (scene, log) => {
    const leaderEpoch = log.latestEpoch
    log.append(numbered(8, 0, { transactional: true }), { leaderEpoch })
    log.append(marker(8, false), { ...BY_COORDINATOR, leaderEpoch })
    log.append(numbered(9, 0, { transactional: true }), { leaderEpoch })
    log.highWatermark = 23
    await expectArrival(scene, log)
    const moved = await scene.log()
    const options = {
      maxBytes: 1000,
      offsetEndMax: 22,
      minOneBatch: true,
      abortedTransactions: true,
    }
    expect(await moved.read(20, options)).toMatchObject({
      abortedTransactions: [{ producerId: 8, firstOffset: 20 }],
    })
    expect([moved.highWatermark, moved.lastStableOffset]).toEqual([23, 22])
  }))

test('reads, searches and changes succeed during the switch to another log dir', () =>
  halfway(async (scene, log) => {
    const before = await readAll(log)
    await scene.until(() => log.movePause !== null)
    expect(() => scene.append(log, 1)).toThrow('it is moving to another log dir')
    const cut = log.truncateTo(18)
    while (log.movePause !== null) {
      const options = { maxBytes: 1, offsetEndMax: 18, minOneBatch: true }
      const [read, found] = await Promise.all([log.read(1, options), log.offsetForTimestamp(0)])
      expect([read, found]).toMatchObject([{ buffer: before[1] }, { offset: 0 }])
      await sleep(scene.io.clock, 0.1)
    }
    await cut
    expect([log.logDir, await readAll(log)]).toEqual(['/b', before.slice(0, 18)])
  }))

test('a leader epoch that begins in the pause of a move is known after a power cut', () =>
  halfway(async (scene, log) => {
    const effect = { kind: 'delay', delayMs: 700 } as const
    scene.machine.volume.inject({ operations: ['syncDirectory'], path: /-future$/, effect })
    await scene.until(() => log.movePause !== null)
    await sleep(scene.io.clock, 300)
    // The source saves it after the copy has got its epoch file.
    log.assignEpoch(9)
    await flushFully(log.state)
    expect(await scene.moveEnd()).toBe('log.move.finished')
    scene.append(log, 1)
    await sleep(scene.io.clock, 10_000)
    scene.crash('powerCut')
    await scene.start()
    expect((await scene.log()).epochAt(20)).toBe(9)
  }))

test('no journal replays old records into a log that has moved there and back', async () => {
  const scene = new Scene()
  const config = { ...CONFIG, segmentBytes: 100_000 }
  await scene.run(async () => {
    const manager = await scene.start({ journalBytes: 128 * 1024 })
    const log = await scene.log(config)
    while ((manager.dirs[0]?.journalStats?.commits ?? 0) < 5) {
      scene.append(log, 1)
      await log.flush()
    }
    await scene.move('/b')
    await log.truncateTo(log.logEnd - 3)
    await scene.move('/a')
    const before = await contentsOf(log)
    scene.crash('powerCut')
    await scene.start()
    expect(await contentsOf(await scene.log())).toEqual(before)
  })
})

test('the throttle limits the rate of a move, and a new rate applies at once', () =>
  halfway(async (scene) => {
    const { moves } = scene.manager
    const [first] = moves.futureLogs()
    await sleep(scene.io.clock, 1000)
    expect((moves.futureLogs()[0]?.sizeBytes ?? 0) - (first?.sizeBytes ?? 0)).toBeLessThanOrEqual(
      550,
    )
    scene.bytesPerSecond = 0
    await sleep(scene.io.clock, 60_000)
    expect(moves.futureLogs()).toMatchObject([{ ...T0, logDir: '/b' }])
    scene.bytesPerSecond = Infinity
    await sleep(scene.io.clock, 2000)
    expect(scene.manager.get('t', 0)?.logDir).toBe('/b')
  }))

test('repeating a move request changes nothing, and a request for the current log dir cancels the move', () =>
  halfway(async (scene, log) => {
    const { moves } = scene.manager
    await moves.request(T0, '/b')
    expect(moves.futureLogs()[0]?.sizeBytes).toBeGreaterThan(0)
    await moves.request(T0, '/a')
    expect([moves.futureLogs(), scene.directories(), log.logDir]).toEqual([[], ['/a/t-0'], '/a'])
  }))

test('a deletion ends the move, and a new log in the target keeps its checkpoint entries', () =>
  halfway(async (scene) => {
    const { manager } = scene
    manager.moves.setPreferredLogDir(T0, '/b')
    void manager.delete('t', 0)
    const log = await scene.log()
    scene.append(log, 3)
    await sleep(scene.io.clock, 1000)
    await log.deleteRecordsBefore(2)
    expect(scene.directories()).toEqual(['/b/t-0'])
    scene.crash('powerCut')
    await scene.start()
    expect((await scene.log()).logStart).toBe(2)
  }))

test('a shutdown leaves an empty future directory with the topic id, and the next startup moves the log', () =>
  halfway(async (scene, log) => {
    const before = await contentsOf(log)
    await scene.manager.close()
    const future = scene.disk.list('/b').find(({ name }) => name.endsWith('-future'))?.name
    expect(scene.disk.list(`/b/${future}`)).toMatchObject([{ name: 'partition.metadata' }])
    scene.crash('kill')
    await scene.start()
    expect(await scene.moveEnd()).toBe('log.move.finished')
    expect(await contentsOf(await scene.log())).toEqual(before)
  }))

test('a future directory of Apache Kafka restarts the move, and never becomes the log by itself', async () => {
  const scene = new Scene()
  const future = `/b/t-0.${'c'.repeat(32)}-future`
  await scene.run(async () => {
    await scene.start()
    scene.append(await scene.log(), 6)
    await scene.manager.close()
    scene.disk.makeDirectory(future)
    for (const name of ['partition.metadata', '00000000000000000000.log']) {
      scene.disk.writeFile(`${future}/${name}`, scene.disk.readFile(`/a/t-0/${name}`))
    }
    const alone = await scene.start({ dirs: ['/b'] })
    expect([alone.get('t', 0), alone.missing()]).toEqual([null, [{ ...T0, topicId: TOPIC_ID }]])
    await alone.close()
    await scene.start()
    expect(await scene.moveEnd()).toBe('log.move.finished')
    expect(await scene.log()).toMatchObject({ logDir: '/b', logEnd: 6 })
    expect(scene.directories()).toEqual(['/a/t-0-delete', '/b/t-0'])
  })
})

test.each(['t-0', 'u-0'])(
  'the checkpoint entries of a committed future directory survive a startup that finishes the deletion of %s',
  async (deleted) => {
    const scene = new Scene()
    const { world, volume } = scene.machine
    await scene.run(async () => {
      const { moves } = await scene.start()
      const log = await scene.log()
      scene.append(log, 3)
      await log.deleteRecordsBefore(2)
      await moves.request(T0, '/b')
    })
    volume.inject({
      operations: ['rename'],
      path: /-future$/,
      effect: { kind: 'kill', when: 'before' },
    })
    await world.run({ forMs: 10_000, until: () => scene.process.isDead })
    scene.disk.makeDirectory(`/b/${deleted}.${'d'.repeat(32)}-delete`)
    scene.disk.writeFile('/b/replication-offset-checkpoint', Buffer.from('0\n2\nt 0 3\nu 0 1\n'))
    for (const dirs of [['/b'], ['/a', '/b']]) {
      await scene.run(() => scene.start({ dirs }))
      scene.crash('kill')
    }
    const log = await scene.run(() => scene.start().then(() => scene.log()))
    expect(log).toMatchObject({ logDir: '/b', logStart: 2, highWatermark: 3 })
  },
)

test.each([
  ['a file', (disk: Disk) => disk.writeFile('/b/t-0', Buffer.from('notes'))],
  ['a partition in another case', (disk: Disk) => disk.makeDirectory('/b/T-0')],
])('a committed future directory waits while %s has its name', async (_, takeName) => {
  const scene = new Scene(1, true)
  const { world, volume } = scene.machine
  await scene.run(async () => {
    const { moves } = await scene.start()
    scene.append(await scene.log(), 3)
    await moves.request(T0, '/b')
  })
  volume.inject({
    operations: ['rename'],
    path: /-future$/,
    effect: { kind: 'kill', when: 'before' },
  })
  await world.run({ forMs: 10_000, until: () => scene.process.isDead })
  takeName(scene.disk)

  await scene.run(async () => {
    const manager = await scene.start()
    expect(manager.dirs.map(({ failure }) => failure)).toEqual([null, null])
    expect(manager.missing()).toMatchObject([T0, T0])
    const warning = scene.telemetry.lines.find(({ event }) => event === 'log.move.failed')
    expect(warning?.message).toContain('/b/t-0 is taken')
    await manager.close()

    await scene.disk.removeAsync('/b/t-0')
    await scene.start()
    expect(await scene.log()).toMatchObject({ logDir: '/b', logEnd: 3 })
  })
})

test.each([
  ['future', '/a'],
  ['future', '/b'],
  ['delete', '/a'],
  ['delete', '/b'],
])(
  'a deleted log does not count as lost once the -%s directory of its move is gone from %s',
  async (suffix, logDir) => {
    const scene = new Scene()
    await scene.run(async () => {
      await (await scene.start()).close()
      // A full disk has kept the deletion from removing the log's checkpoint entries.
      scene.disk.makeDirectory(`/a/t-0.${'d'.repeat(32)}-delete`)
      scene.disk.writeFile('/a/replication-offset-checkpoint', Buffer.from('0\n1\nt 0 3\n'))
      const leftover = FUTURE.replace('/b', logDir).replace('future', suffix)
      scene.disk.makeDirectory(leftover)
      scene.disk.writeFile(`${leftover}/partition.metadata`, encodePartitionMetadata(TOPIC_ID))

      await (await scene.start()).moves.confirm(T0, null)
      await scene.until(() => scene.directories().join() === `${logDir}/t-0-stray`)
      scene.crash('kill')
      expect((await scene.start()).missing()).toEqual([])
    })
  },
)

test('a power cut never leaves the future directory of a new log without that log', async () => {
  for (const seed of seeds(2, 8, 30)) {
    const scene = new Scene(seed)
    await scene.run(async () => {
      const { moves } = await scene.start()
      await scene.log()
      await moves.request(T0, '/b')
      scene.crash('powerCut')
      expect((await scene.start()).missing()).toEqual([])
    })
  }
})

test.each([
  ['creation', 'version: 0\ntop'],
  ['removal', null],
])(
  'a future directory whose %s was interrupted does not count as a lost log',
  async (_, metadata) => {
    const scene = new Scene()
    await scene.run(async () => {
      await (await scene.start()).close()
      scene.disk.makeDirectory(FUTURE)
      if (metadata !== null)
        scene.disk.writeFile(`${FUTURE}/partition.metadata`, Buffer.from(metadata))
      expect((await scene.start()).missing()).toEqual([])
      await scene.until(() => scene.directories().length === 0)
    })
  },
)

test('a future directory that has lost its topic id stays if its move may be committed', async () => {
  const scene = new Scene()
  await scene.run(async () => {
    await (await scene.start()).close()
    scene.disk.makeDirectory(FUTURE)
    scene.disk.writeFile('/b/recovery-point-offset-checkpoint', Buffer.from('0\n1\nt 0 3\n'))
    expect((await scene.start({ dirs: ['/b'] })).missing()).toMatchObject([T0])
    await sleep(scene.io.clock, 1000)
    expect(scene.directories()).toEqual(['/b/t-0-future'])
  })
})

test('startup removes the future directory that a full disk has left beside the log', () =>
  halfway(async (scene, log) => {
    const makeRoom = scene.machine.volume.inject({
      operations: ['write'],
      path: /^\/b\/.*-offset-checkpoint/,
      times: Infinity,
      effect: { kind: 'fail', code: 'NO_SPACE' },
    })
    await scene.until(() => scene.telemetry.lines.some((it) => it.event === 'log.remove.failed'))
    makeRoom()
    await scene.move('/b')
    await log.deleteRecordsBefore(2)
    const before = await contentsOf(log)
    expect(scene.directories()).toContain('/b/t-0-future')
    scene.crash('powerCut')
    await scene.start()
    await scene.until(() => !scene.directories().includes('/b/t-0-future'))
    scene.crash('powerCut')
    await scene.start()
    expect(await contentsOf(await scene.log())).toEqual(before)
  }))

test('a request after a failed move begins a new move, also while the old one cleans up', () =>
  halfway(async (scene, log) => {
    const { volume } = scene.machine
    volume.inject({
      operations: ['write'],
      path: /-future/,
      effect: { kind: 'fail', code: 'NO_SPACE' },
    })
    volume.inject({
      operations: ['syncDirectory'],
      path: /^\/b$/,
      effect: { kind: 'delay', delayMs: 500 },
    })
    expect(await scene.moveEnd()).toBe('log.move.failed')
    await scene.manager.moves.request(T0, '/b')
    await expectArrival(scene, log)
  }))

test('the source of a move stays until the controller knows the new log dir', () =>
  halfway(async (scene) => {
    const { moves, dirs } = scene.manager
    await scene.moveEnd()
    await moves.confirm(T0, dirs[0]?.directoryId ?? '')
    await sleep(scene.io.clock, 100_000)
    expect([scene.directories(), moves.logsAwaitingControllerAck().length]).toEqual([
      ['/a/t-0-delete', '/b/t-0'],
      1,
    ])
    await moves.confirm(T0, dirs[1]?.directoryId ?? '')
    await sleep(scene.io.clock, 1000)
    expect([scene.directories(), moves.logsAwaitingControllerAck()]).toEqual([['/b/t-0'], []])
  }))

test.each([
  ['is full', { operations: ['write'], path: /-future/, code: 'NO_SPACE' }, [true, true]],
  ['fails', { operations: ['sync'], path: /-future/, code: 'IO' }, [true, false]],
  [
    'is fine, but the source is full',
    { operations: ['rename'], path: /^\/a\/t-0$/, code: 'NO_SPACE' },
    [true, true],
  ],
] as const)(
  'a moving log keeps serving from its source if the target %s',
  (_, { code, ...where }, online) =>
    halfway(async (scene, log) => {
      scene.machine.volume.inject({ ...where, effect: { kind: 'fail', code } })
      expect(await scene.moveEnd()).toBe('log.move.failed')
      await sleep(scene.io.clock, 1000)
      expect(scene.manager.dirs.map(({ failure }) => failure === null)).toEqual(online)
      if (online[1]) expect(scene.directories()).toEqual(['/a/t-0'])
      scene.append(log, 6)
      await log.flush()
      const before = await contentsOf(log)
      scene.crash('powerCut')
      await scene.start()
      expect(await contentsOf(await scene.log())).toEqual(before)
    }),
)

test('a rename that stalls during a move holds requests for five seconds, and refuses appends until it ends', () =>
  halfway(async (scene, log) => {
    const effect = { kind: 'delay', delayMs: 8000 } as const
    scene.machine.volume.inject({ operations: ['rename'], path: /-future$/, effect })
    await scene.until(() => log.movePause !== null)
    const startedMs = scene.io.clock.monotonicMs()
    await log.movePause
    expect(scene.io.clock.monotonicMs() - startedMs).toBeCloseTo(5000, -1)
    expect(() => scene.append(log, 1)).toThrow('it is moving to another log dir')
    expect(await scene.moveEnd()).toBe('log.move.finished')
  }))

test('a target that stalls in the pause of a move holds appends for a second', () =>
  halfway(async (scene, log) => {
    const effect = { kind: 'delay', delayMs: 60_000 } as const
    scene.machine.volume.inject({ operations: ['syncDirectory'], path: /-future$/, effect })
    await scene.until(() => log.movePause !== null)
    await sleep(scene.io.clock, 1010)
    scene.append(log, 2)
    await log.flush()
    expect(log.logDir).toBe('/a')
    await expectArrival(scene, log)
    expect(scene.telemetry.lines.map(({ event }) => event)).toContain('log.move.slow')
  }))
