/**
 * Where an embedded state machine notes why it has stopped, for `highwater log describe`. The calls are
 * synchronous, because the program may exit next. They ignore disk errors, which would hide the cause.
 */
import { decodeStop, encodeStop } from '../../../base/index.ts'
import type { MachineStop } from '../../../base/index.ts'
import { DiskError } from '../../../io/index.ts'
import type { Disk } from '../../../io/index.ts'

const FILE = 'stopped.json'

export function readStop(disk: Disk, path: string): MachineStop | null {
  return orNull(() => decodeStop(disk.readFile(`${path}/${FILE}`).toString()))
}

export function writeStop(disk: Disk, path: string, stop: MachineStop): void {
  const known = readStop(disk, path)
  // A restart that fails in the same way keeps the time of the first stop.
  if (known !== null && encodeStop(known) === encodeStop({ ...stop, atMs: known.atMs })) return
  orNull(() => disk.writeFile(`${path}/${FILE}`, Buffer.from(encodeStop(stop))))
}

export function removeStop(disk: Disk, path: string): void {
  orNull(() => disk.exists(`${path}/${FILE}`) && disk.removeFile(`${path}/${FILE}`))
}

function orNull<T>(work: () => T): T | null {
  try {
    return work()
  } catch (error) {
    if (error instanceof DiskError) return null
    throw error
  }
}
