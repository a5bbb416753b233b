/**
 * A file in a partition's directory that says how far the log had reached before it lost records. The
 * checkpoints say that only until they are written again, and the loss must outlive a restart.
 */
import { writeDurably } from '../../io/index.ts'
import type { AwaitedDisk } from '../../io/index.ts'
import { LOST } from '../names.ts'

/** 0 if there is no mark, or it cannot be understood. Throws DiskError. */
export function readLostMark(disk: AwaitedDisk, dir: string): number {
  const path = `${dir}/${LOST}`
  const text = disk.exists(path) ? disk.readFile(path).toString('latin1') : ''
  return /^\d{1,15}\n$/.test(text) ? Number(text) : 0
}

/** @param end 0 removes the mark */
export async function writeLostMark(disk: AwaitedDisk, dir: string, end: number): Promise<void> {
  if (end > 0) return writeDurably(disk, dir, LOST, `${end}\n`)
  if (!disk.exists(`${dir}/${LOST}`)) return
  await disk.removeLater(`${dir}/${LOST}`)
  await disk.syncDirectory(dir)
}
