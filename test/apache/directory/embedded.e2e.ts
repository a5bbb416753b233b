/** The embedded log marks commits in a byte of their records that Apache Kafka must ignore. */
import { expect, test } from 'vitest'

import { openLog } from '#libraries/embedded-log'
import { temporaryFolder } from '../../harness/processes.ts'
import { dumpLogDir } from '../tools/dump-log.ts'

test('DumpLogSegments reads the shared batches of an embedded log, whole and cut', async () => {
  const path = temporaryFolder('embedded')
  const records = Array.from({ length: 1000 }, (_, n) => ({
    key: `${n}`,
    value: `${n} `.repeat(30),
    headers: [{ key: 'a', value: 'b' }],
  }))
  let timestampMs = 1
  for (const compression of ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const) {
    const log = await openLog(path, { compression, segmentBytes: 50_000 })
    await Promise.all(records.map((it) => log.commit({ ...it, timestampMs: timestampMs++ })))
    await log.truncateFrom(log.end - 400)
    await log.close()
  }
  const found = await dumpLogDir(path)
  expect(found.complaints).toEqual([])
  expect([found.records.get('log'), found.codecs.get('log')?.size]).toEqual([3000, 5])
})
