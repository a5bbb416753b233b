import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { buildBatch, buildEndTransactionMarker, stampBatch } from '#kafka/records'
import { exportPartitionDir } from './export.ts'

const plain = (value: string): Buffer => buildBatch([{ key: null, value: Buffer.from(value) }])

function written(producerId: number, value: string): Buffer {
  const producer = { producerId, producerEpoch: 0, baseSequence: 0, transactional: true }
  return buildBatch([{ key: null, value: Buffer.from(value) }], producer)
}

function marker(producerId: number, commit: boolean): Buffer {
  const end = { producerId, producerEpoch: 0, coordinatorEpoch: 0, commit }
  return buildEndTransactionMarker(end, { timestampMs: 1 })
}

/** Exports a directory that has a segment for each batch, and no index. */
function exported(batches: readonly Buffer[], to = Infinity): string[] {
  const dir = mkdtempSync(join(tmpdir(), 'highwater-export-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  for (const [offset, batch] of batches.entries()) {
    stampBatch(batch, 0, offset, 0)
    writeFileSync(join(dir, `${String(offset).padStart(20, '0')}.log`), batch)
  }
  return Array.from(exportPartitionDir(dir, { from: 0, to }), (it) =>
    'line' in it ? (/value \w+/.exec(it.line)?.[0] ?? it.line) : it.problem,
  )
}

test('an export leaves out a transaction that is open at the end, and says so', () => {
  const batches = [written(1, 'value a'), marker(1, true), written(1, 'value b'), plain('value c')]
  expect(exported(batches)).toEqual([
    expect.stringMatching(/producer 1 from offset 2 on has no end/),
    'value a',
    'value c',
  ])
  // The marker lies beyond the range, and the open transaction too.
  expect(exported(batches, 1)).toEqual(['value a'])
})

test('an export leaves out an aborted transaction that no index lists', () => {
  const first = [written(1, 'value a'), written(2, 'value b'), marker(1, false)]
  const batches = [...first, written(1, 'value c'), marker(2, true), marker(1, true)]
  expect(exported(batches)).toEqual(['value b', 'value c'])
})

test('an export takes no transaction for committed whose marker may be the damaged batch', () => {
  const damaged = marker(1, false)
  damaged.writeUInt8(damaged.readUInt8(damaged.length - 1) ^ 1, damaged.length - 1)
  const batches = [written(1, 'value a'), damaged, written(1, 'value b'), marker(1, true)]
  expect(exported(batches)).toEqual([
    expect.stringMatching(/producer 1 from offset 0 on has no end/),
    expect.stringContaining('is damaged'),
    'value b',
  ])
})
