/**
 * Deletes, empties, shortens or corrupts index files of a stopped node, or puts older copies back.
 * The log must not trust them.
 */
import type { Prng } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { KilledError } from '#foundation/simulated'
import type { Machine } from '#foundation/simulated'

/** The content that each index of a machine had when it was last spoiled or passed over. */
const olderCopies = new WeakMap<Machine, Map<string, Buffer>>()

export function spoilIndexes(machine: Machine, logDirs: readonly string[], prng: Prng): void {
  const copies = olderCopies.get(machine) ?? new Map<string, Buffer>()
  olderCopies.set(machine, copies)
  const process = machine.process('vandal')
  // The simulator lets a frozen process block on a held file.
  process.freeze()
  try {
    spoilAll(process.io.disk, logDirs, prng, copies)
  } catch (error) {
    // This call has triggered a fault that was armed for the node.
    if (!(error instanceof DiskError || error instanceof KilledError)) throw error
  }
  process.kill()
}

function spoilAll(
  disk: Disk,
  logDirs: readonly string[],
  prng: Prng,
  copies: Map<string, Buffer>,
): void {
  for (const dir of logDirs) {
    for (const { name, kind } of disk.list(dir)) {
      if (kind !== 'directory' || !/-\d+$/.test(name)) continue
      const files = disk.list(`${dir}/${name}`).map((entry) => `${dir}/${name}/${entry.name}`)
      // Sort, so that the random choices do not depend on the order of the listing.
      for (const path of files.toSorted()) {
        if (!/\.(time|txn)?index$/.test(path)) continue
        const bytes = disk.readFile(path)
        const older = copies.get(path)
        copies.set(path, bytes)
        if (prng.chance(0.5)) continue
        const spoilt = older !== undefined && prng.chance(0.3) ? older : spoil(bytes, prng)
        if (spoilt === null) disk.removeFile(path)
        else disk.writeFile(path, spoilt)
      }
    }
  }
}

/** Returns the damaged content, or null to delete the file. */
function spoil(bytes: Buffer, prng: Prng): Buffer | null {
  switch (prng.int(0, 3)) {
    case 0:
      return null
    case 1:
      return bytes.subarray(0, prng.pick([0, prng.int(0, bytes.length)]))
    case 2:
      return Buffer.alloc(bytes.length)
    default: {
      const changed = Buffer.from(bytes)
      if (changed.length > 0) changed[prng.int(0, changed.length - 1)] = prng.int(0, 255)
      return changed
    }
  }
}
