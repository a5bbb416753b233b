/** A commit's journal frame is in flight before its segment is written. That write may still fail. */
import { expect, test } from 'vitest'
import { nextTurn, sleep } from '#foundation/io'
import { World } from '#foundation/simulated'
import { seeds } from '../../../test/harness/depth.ts'
import { EMBEDDED_TOPIC } from './directory/internals.ts'
import { codeOf, values } from './embedded-logs.fixture.ts'
import { openLog } from './index.ts'

const SEGMENT = `/log/${EMBEDDED_TOPIC}-0/${'0'.repeat(20)}.log`
const EARLY = Array.from({ length: 12 }, (_, n) => `early ${n}`)

/** Opens a log, and commits until it uses its journal. */
async function openBusy(seed: number, journalBytes = 2 ** 20) {
  const world = new World({ seed })
  const machine = world.machine('a')
  const writer = machine.process('writer')
  const log = await world.settle(openLog('/log', { io: writer.io, journalBytes }))
  for (const value of EARLY) {
    await world.settle(log.commit(value))
    await world.settle(sleep(writer.io.clock, 100))
  }
  const failSegmentWrite = () =>
    machine.volume.inject({
      operations: ['write'],
      path: /\.log$/,
      effect: { kind: 'fail', code: 'NO_SPACE' },
    })
  const valuesAfterRestart = async () => {
    if (!writer.isDead) machine.powerCut()
    if (!machine.isOn) machine.powerOn()
    return world.settle(openLog('/log', { io: machine.process('next').io }).then(values))
  }
  return { world, machine, writer, log, failSegmentWrite, valuesAfterRestart }
}

test('a frame with several batches is replayed after a power cut', async () => {
  for (const seed of seeds(3, 10, 100)) {
    const { world, log, valuesAfterRestart } = await openBusy(seed)
    const more = Array.from({ length: 300 }, (_, n) => String(n).padEnd(100 + (seed % 50), '.'))
    await world.settle(Promise.all(more.map((value) => log.commit(value))))
    expect(await valuesAfterRestart(), `seed ${seed}`).toEqual([...EARLY, ...more])
  }
})

test('nothing overtakes a commit whose segment is full, and the log goes on afterwards', async () => {
  const { world, writer, log, failSegmentWrite, valuesAfterRestart } = await openBusy(1)
  failSegmentWrite()
  const first = codeOf(() => log.commit('refused'))
  const later = nextTurn(writer.io.clock).then(() =>
    Promise.all([() => log.commit('b'), () => log.append('c'), () => log.roll()].map(codeOf)),
  )
  expect([await world.settle(first), ...(await world.settle(later))]).toEqual(
    Array(4).fill('NO_SPACE'),
  )
  expect(await world.settle(log.commit('next'))).toBe(EARLY.length)
  expect(await valuesAfterRestart()).toEqual([...EARLY, 'next'])
})

test.each([0, 100])(
  'a power cut %d ms after the rejection does not replay the frame',
  async (forMs) => {
    const { world, log, failSegmentWrite, valuesAfterRestart } = await openBusy(1)
    failSegmentWrite()
    expect(await world.settle(codeOf(() => log.commit('refused')))).toBe('NO_SPACE')
    await world.run({ forMs })
    expect(await valuesAfterRestart()).toEqual(EARLY)
  },
)

test('closing the log right after such a failure still rejects the commit', async () => {
  const { world, writer, log, failSegmentWrite, valuesAfterRestart } = await openBusy(1)
  failSegmentWrite()
  const code = codeOf(() => log.commit('refused'))
  await world.settle(nextTurn(writer.io.clock).then(() => log.close()))
  expect([await world.settle(code), await valuesAfterRestart()]).toEqual(['NO_SPACE', EARLY])
})

test.each(['powerCut', 'kill'] as const)(
  'a %s at any disk call neither brings back a rejected commit nor loses the next',
  async (kind) => {
    for (const seed of seeds(1, 4, 50)) {
      for (let nth = 1, confirmed = 0; confirmed < 2; nth++) {
        expect(nth).toBeLessThan(100)
        const { world, machine, writer, log, ...stage } = await openBusy(seed * 100 + nth)
        const undos = [
          stage.failSegmentWrite(),
          machine.volume.inject({ nth, effect: { kind, when: 'after' } }),
        ]
        let code = ''
        confirmed = 0
        const work = async () => {
          await log.commit('refused').catch((error) => (code = error.code))
          for (; confirmed < 2; confirmed++) await log.commit('next')
        }
        work().catch(() => {})
        await world.run({ until: () => confirmed === 2 || writer.isDead })
        for (const undo of undos) undo()
        const found = await stage.valuesAfterRestart()
        const allowed = [...EARLY, ...(code === 'NO_SPACE' ? ['next', 'next'] : ['refused'])]
        const count = Math.max(found.length, EARLY.length + confirmed)
        expect(found, `seed ${seed}, call ${nth}`).toEqual(allowed.slice(0, count))
      }
    }
  },
)

test.for([
  { writtenBytes: 0, isTruncated: false },
  { writtenBytes: 30, isTruncated: false },
  { writtenBytes: 0, isTruncated: true },
])('a reader has the last commit of a killed writer: %o', async ({ writtenBytes, isTruncated }) => {
  const { world, machine, writer, log } = await openBusy(1)
  const { io } = machine.process('reader')
  const sizeBefore = io.disk.readFile(SEGMENT).length
  await world.settle(log.commit('last'))
  writer.kill()
  io.disk.writeFile(SEGMENT, io.disk.readFile(SEGMENT).subarray(0, sizeBefore + writtenBytes))

  const reader = await world.settle(openLog('/log', { io, readOnly: true }))
  const read = async () => {
    const found: string[] = []
    for await (const { value } of reader.iterate(0, { maxBytes: 100 })) found.push(String(value))
    return found
  }
  expect(await world.settle(read())).toEqual([...EARLY, 'last'])

  const next = await world.settle(openLog('/log', { io: machine.process('next').io }))
  if (isTruncated) await world.settle(next.truncateFrom(EARLY.length))
  else await world.settle(next.commit('next'))
  if (isTruncated) expect(await world.settle(codeOf(read))).toBe('OUT_OF_RANGE')
  else expect(await world.settle(read())).toEqual([...EARLY, 'last', 'next'])
})

test(
  'a reader that has opened beside a stalled writer follows it, all around the ring',
  { tags: 'ci' },
  async () => {
    const { world, machine, log } = await openBusy(1, 2 ** 17)
    const { io } = machine.process('reader')
    const file = io.disk.open(SEGMENT, 'write')
    for (let round = 0; round < 70; round++) {
      const sizeBefore = file.size()
      await world.settle(log.commit('stalled'))
      const last = io.disk.readFile(SEGMENT).subarray(sizeBefore)
      file.truncate(sizeBefore)
      const reader = await world.settle(openLog('/log', { io, readOnly: true }))
      await world.settle(file.writeAsync([last], sizeBefore))
      // The first goes through the journal, and the second does not.
      if (round % 3 > 0) await world.settle(log.commit('x'.repeat(round * 100)))
      else await world.settle(log.commit('x'.repeat(2 ** 17)))
      await world.settle(reader.sync())
      expect(reader.end, `round ${round}`).toBe(log.end)
    }
  },
)
