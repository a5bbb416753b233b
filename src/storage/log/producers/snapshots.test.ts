import { afterEach, beforeEach, expect, test } from 'vitest'
import { offsetFileName, SNAPSHOT_SUFFIX } from '../names.ts'
import { ProducerStateManager } from './producers.ts'
import { ProducerSnapshots } from './snapshots.ts'
import {
  FaultyDisk,
  PatientDisk,
  realDisk,
  settleDown,
  temporaryDirectory,
  writerOn,
} from '../logs.fixture.ts'

const producers = new ProducerStateManager()
let path = ''

beforeEach(() => void (path = temporaryDirectory()))
afterEach(() => realDisk.removeTree(path))

test('a producer snapshot whose sync failed is synced by the next call, unless it was removed', async () => {
  const faulty = new FaultyDisk()
  const snapshots = new ProducerSnapshots(writerOn(faulty.disk), path, [])
  for (const offset of [5, 7, 9]) snapshots.write(offset, producers)
  const synced: string[] = []
  faulty.fault = (action, at) => {
    if (action === 'sync') synced.push(at.slice(path.length + 1))
    return synced.length === 1 ? 'TOO_MANY_FILES' : null
  }
  await expect(snapshots.sync()).rejects.toMatchObject({ code: 'TOO_MANY_FILES' })
  snapshots.remove((offset) => offset === 7)
  await snapshots.sync()
  await snapshots.sync()
  const names = [5, 5, 9].map((offset) => offsetFileName(offset, SNAPSHOT_SUFFIX))
  expect(synced).toEqual(names)
})

test('a concurrent sync of producer snapshots waits for the running one, and for files written since', async () => {
  const syncs = new PatientDisk('.snapshot')
  const snapshots = new ProducerSnapshots(writerOn(syncs.disk), path, [])
  syncs.held = []
  snapshots.write(5, producers)
  const done: string[] = []
  const first = snapshots.sync().then(() => done.push('first'))
  const second = snapshots.sync().then(() => done.push('second'))
  snapshots.write(9, producers)
  const third = snapshots.sync().then(() => done.push('third'))
  await settleDown()
  expect([done, syncs.held.length]).toEqual([[], 1])
  syncs.held.shift()?.()
  await settleDown()
  expect([done, syncs.held.length]).toEqual([['first'], 1])
  syncs.release()
  await Promise.all([first, second, third])
})
