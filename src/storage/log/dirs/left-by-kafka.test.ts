/** Files that Apache Kafka leaves in a healthy log dir. */
import { expect, onTestFinished, test } from 'vitest'
import {
  batch,
  EPOCH,
  freshUuid,
  logOf,
  openManager,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import { verifyLogDir } from '../verify/verify-log-dir.ts'

test.each([
  'cleaner-offset-checkpoint',
  'log-start-offset-checkpoint',
  'recovery-point-offset-checkpoint',
  'replication-offset-checkpoint',
  't-1/leader-epoch-checkpoint',
])('an empty %s, as Apache Kafka leaves it, causes no warning', async (name) => {
  const path = temporaryDirectory()
  onTestFinished(() => realDisk.removeTree(path))
  const first = (await openManager(path)).manager
  ;(await first.openOrCreate('t', 0, freshUuid(), SMALL)).append(batch(), EPOCH)
  await first.openOrCreate('t', 1, freshUuid(), SMALL)
  await first.close()
  realDisk.writeFile(`${path}/${name}`, Buffer.alloc(0))

  const totals = { partitions: 0, segments: 0, batches: 0, bytes: 0 }
  const findings = []
  for await (const finding of verifyLogDir(realDisk, path, totals)) findings.push(finding)
  const { manager, telemetry } = await openManager(path)
  const ends = [(await logOf(manager, 't', 0)).logEnd, (await logOf(manager, 't', 1)).logEnd]
  await manager.close()
  expect([findings, telemetry.lines, ends]).toEqual([[], [], [1, 0]])
})
