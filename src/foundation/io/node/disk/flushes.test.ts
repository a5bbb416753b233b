/** The simulator never runs these calls, and without them only a real power cut would fail. */
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../../../../test/harness/processes.ts'
import { unflushedBy } from '../../../../../test/harness/real-flushes.ts'
import { nodeDisk } from './disk.ts'

test.for([
  { call: 'size', unflushed: ['the content of file'] },
  { call: 'sync', unflushed: [] },
  { call: 'syncNow', unflushed: [] },
] as const)(
  'after $call, the real disk has left $unflushed unflushed',
  async ({ call, unflushed }) => {
    const folder = temporaryFolder('flushes')
    const work = async (): Promise<void> => {
      const file = nodeDisk.open(`${folder}/file`, 'create')
      file.write([Buffer.from('bytes')], 0)
      await file[call]()
      file.close()
      await nodeDisk.syncDirectory(folder)
    }
    expect(await unflushedBy(folder, work)).toEqual(unflushed)
  },
)
