/** Fills a disk with a state machine's changes. */
import { spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { hasProgram, onEnd, runOk, temporaryFolder } from '../harness/processes.ts'

export const SALE = 'x'.repeat(50_000)

/** Its snapshots are too large for the reserve. */
export const RULES = {
  version: 1,
  initial: () => ({ sold: 0, catalogue: 'c'.repeat(100_000) }),
  apply: (state: { sold: number }, _sale: string): number => ++state.sold,
  snapshotBytes: 512 * 1024,
}

export const SHOP = { ...RULES, segmentBytes: 256 * 1024 }

/** Programs of the system, where it has them. */
const [MOUNT, UNMOUNT, MKFS] = ['mount', 'umount', 'mkfs.ext4']

/** Resolves with the error of the first commit that fails. */
export async function commitUntilFull(log: {
  commit(value: string): Promise<unknown>
}): Promise<unknown> {
  try {
    for (let count = 0; count < 2_000; count++) await log.commit(SALE)
  } catch (error) {
    return error
  }
  throw new Error('The disk does not fill')
}

/** Takes every free block. */
export function fillUp(disk: Disk, folder: string): void {
  const file = disk.open(`${folder}/filler`, 'create')
  try {
    for (let count = 0; count < 100_000; count++) file.write([Buffer.alloc(1024)], file.size())
  } catch (error) {
    if (!(error instanceof DiskError && error.code === 'NO_SPACE')) throw error
  } finally {
    file.close()
  }
}

export async function onExt4(
  sizeMib: number,
  skip: (reason: string) => void,
  use: (folder: string) => Promise<void>,
  { percentForRoot = 0 } = {},
): Promise<void> {
  if (process.getuid?.() !== 0 || !(await hasProgram(MKFS))) skip(`it needs root and ${MKFS}`)
  const root = temporaryFolder('ext4')
  const [image, folder] = [join(root, 'image'), join(root, 'disk')]
  mkdirSync(folder)
  await runOk(MKFS, ['-q', '-F', '-m', String(percentForRoot), image, `${sizeMib}M`])
  await runOk(MOUNT, ['-o', 'loop', image, folder])
  const unmount = () => spawnSync(UNMOUNT, ['-l', folder])
  const forget = onEnd(unmount)
  try {
    await use(folder)
  } finally {
    unmount()
    forget()
  }
}
