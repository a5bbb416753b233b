/**
 * A shared state that stops, or whose rows have lost their records.
 *
 * @module-tag ci
 */
import { expect, it } from 'vitest'
import { ReplicatedLog } from '#libraries/replicated-log'
import { deleteAllRecords } from '../../src/libraries/queue/rows-suite.fixture.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { failureOf, inWorld } from './queue-world.fixture.ts'

const DAY_MS = 86_400_000

it(
  'a state that a later release has upgraded fails the next call, and is no error of a program that makes none',
  inWorld(async (world) => {
    const queue = await world.open('q')
    await queue.pause()
    const { builtInMachines } = await import('#libraries/replicated-log/client')
    const log = await ReplicatedLog.open(world.client(), layoutOf('q').state)
    await builtInMachines.appendUpgrade(log, 3)
    await world.sleep(1_000)
    expect(world.reports).toEqual([])
    expect((await failureOf(queue.isPaused()))?.message).toContain('version 3')
  }),
)

it(
  'a worker forgets a job whose record has vanished once it is a day overdue, and no other',
  inWorld(async (world) => {
    const earlier = await world.open('q', {}, world.program(-2 * DAY_MS).client)
    const queue = await world.open('q')
    await earlier.add('', { id: 'overdue' })
    await queue.add('', { id: 'recent' })
    await deleteAllRecords(world.client(), 'q')
    await earlier.add('', { id: 'delayed', delayMs: 9 * DAY_MS })
    queue.work(() => {})
    await world.sleep(75_000)
    const jobs = await Promise.all(['overdue', 'recent', 'delayed'].map((id) => queue.get(id)))
    expect(jobs.map((it) => it?.state)).toEqual([undefined, 'waiting', 'delayed'])
  }),
)
