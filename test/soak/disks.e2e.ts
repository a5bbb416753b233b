/**
 * Disks that stop, rot, ignore letter case, or hold what the node did not write.
 *
 * @module-tag long
 */
import { describe, expect, test } from 'vitest'

import { firstSeed as seed } from '../harness/depth.ts'
import { bitFlips } from './bit-flips.ts'
import { bringFolders } from './foreign-folders.ts'
import { letterCase, topicOrigins } from './letter-case.ts'
import { stoppedDisk } from './stopped-disk.ts'

// How long the loop stands still depends on the machine: the program stopped-disk.ts judges it.
describe('a device that stops again and again loses nothing acknowledged', () => {
  const options = { rounds: 2, stopMs: 2000, flushesBeforeAck: true, isAlone: false }

  test('with one of two log dirs', ({ annotate }) => stoppedDisk(options, annotate))

  test('with one of two log dirs, page-cache mode', ({ annotate }) =>
    stoppedDisk({ ...options, flushesBeforeAck: false }, annotate))

  test('with everything', ({ annotate }) => stoppedDisk({ ...options, isAlone: true }, annotate))
})

describe('pairs of topics that differ only in case', () => {
  for (const origin of topicOrigins) test(origin, () => letterCase(20, origin))
})

test('folders that the node did not write keep their bytes over many starts', async () => {
  expect(await bringFolders(300, 6)).toEqual([])
})

test('flipped bits are found, and nothing wrong is served', async () => {
  expect(await bitFlips({ flips: 2000, seed })).toMatchObject({ flips: 2000 })
})
