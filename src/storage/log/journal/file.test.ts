import { expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import type { AsyncDisk, DiskFile } from '#foundation/io'
import { writeEmptyJournal } from './file.ts'
import { PAGE_BYTES } from './format.ts'

const KIB = 1024

test.each([
  { ringKib: 20, stepKib: 20, syncKib: 20 },
  { ringKib: 4096, stepKib: 32, syncKib: 4096 },
  { ringKib: 5000, stepKib: 64, syncKib: 512 },
  { ringKib: 512 * 1024, stepKib: 1024, syncKib: 1024 },
])(
  'a journal ring of $ringKib KiB is filled in steps of $stepKib KiB, and fsynced after each $syncKib KiB',
  async ({ ringKib, stepKib, syncKib }) => {
    let end = 0
    let largestBytes = 0
    let syncedEnd = PAGE_BYTES
    let largestSyncBytes = 0
    const file: Partial<DiskFile> = {
      writeAsync: async ([bytes], position) => {
        expect(position).toBe(end)
        const sizeBytes = bytes?.length ?? 0
        end += sizeBytes
        largestBytes = Math.max(largestBytes, sizeBytes)
        return sizeBytes
      },
      sync: async () => {
        largestSyncBytes = Math.max(largestSyncBytes, end - syncedEnd)
        syncedEnd = end
      },
      close: () => {},
    }
    const disk: Partial<AsyncDisk> = { openAsync: async () => file as DiskFile }
    const ringBytes = ringKib * KIB
    await writeEmptyJournal(disk as AsyncDisk, '/journal', { id: ZERO_UUID, ringBytes })
    expect([end, largestBytes]).toEqual([PAGE_BYTES + ringBytes, stepKib * KIB])
    expect([syncedEnd, largestSyncBytes]).toEqual([end, syncKib * KIB])
  },
)
