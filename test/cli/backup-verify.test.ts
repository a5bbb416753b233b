/** `highwater backup verify` on archives whose objects are intact, but whose points lack records. */
import { expect, test } from 'vitest'
import { folderStore, nodeIo } from '#foundation/io'
import { ArchiveWriter } from '#storage/archive'
import type { Gap, Verdict } from '#storage/archive'
import { logNameOf } from '#operations/backup'
import { highwater } from '../harness/cli.ts'
import { temporaryFolder } from '../harness/processes.ts'

const LOG = logNameOf({ topic: 'orders', topicId: 'A'.repeat(22), partition: 3 })
const gap = (offset: number, offsetEnd: number, log = LOG): Gap => ({
  log,
  offset,
  offsetEnd,
  noticedMs: 1,
})

/** Writes one point for each list of gaps. In all of them, the log has the offsets 20 to 29. */
async function archiveWith(...gapsOfPoints: Gap[][]) {
  const io = nodeIo()
  const folder = temporaryFolder('archive')
  const options = { id: 'a', retentionMs: -1, mayBegin: true, onWarning: () => {} }
  const store = folderStore(io.disk, io.entropy, folder)
  const writer = await ArchiveWriter.open(io, store, { ...options, kind: 'cluster' })
  const log = { start: 20, end: 30, extents: [], wholeCopyBytes: 0, currentAtMs: 0 }
  const content = { doubts: [], logs: new Map([[LOG, log]]), files: new Map() }
  const ids: string[] = []
  for (const gaps of gapsOfPoints) {
    ids.push((await writer.commit({ ...content, timeMs: io.clock.wallMs(), gaps }, [])).id)
  }
  await writer.close()
  const verify = (...args: string[]) => highwater(['backup', 'verify', '--from', folder, ...args])
  return { ids, verify }
}

test('verify lists a gap once with its whole range, and fails for the points that have it', async () => {
  const { ids, verify } = await archiveWith([], [gap(5, 10)], [gap(5, 20)])
  const { code, stdout } = await verify()
  expect(stdout).toMatch(
    /^The backup lacks the offsets 5 to 19 of orders-3, which were deleted.* 2 point\(s\).*\nChecked/,
  )
  expect(stdout).toContain(`The newest whole and exact point is ${ids[2]}`)
  expect(stdout).not.toContain('nothing is damaged or missing')
  expect(code).toBe(1)
  expect(await verify('--point', ids[0] ?? '')).toMatchObject({ code: 0 })
  expect(await verify('--point', ids[1] ?? '')).toMatchObject({ code: 1 })
  expect(await verify('--time', 'now')).toMatchObject({ code: 1 })
})

test('verify does not call a point with a hole whole, because a restore rejects it', async () => {
  const { ids, verify } = await archiveWith([gap(22, 24)], [], [gap(22, 24)])
  const { code, stdout } = await verify('--format', 'json')
  expect(JSON.parse(stdout) as Verdict).toMatchObject({
    problems: [{ code: 'HOLE', gap: gap(22, 24), points: { count: 2 } }],
    brokenPointCount: 2,
    newestWhole: { id: ids[1] },
  })
  expect(code).toBe(1)
})

test('verify passes a point that only remembers the gap of a deleted topic', async () => {
  const { verify } = await archiveWith([gap(5, 10, `deleted/${'B'.repeat(22)}/0`)])
  expect(await verify()).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('nothing is damaged or missing'),
  })
})
