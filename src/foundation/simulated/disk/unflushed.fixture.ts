/**
 * Tells what a power cut could undo. A test that cuts the power needs a lucky seed to show that a
 * flush is missing. A test that uses this file shows it with any seed.
 */
import type { DiskOperation } from './disk-faults.ts'
import type { DirectoryNode } from './names.ts'
import type { Volume } from './volume.ts'

/** The differences between the page cache and the device that match, as `name PATH` or `content PATH`. */
export function unflushed(volume: Volume, among = /./): string[] {
  return [...differences(volume.node('/') as DirectoryNode, '', among)]
}

function* differences(directory: DirectoryNode, parent: string, among: RegExp): Generator<string> {
  const { entries, durableEntries } = directory
  for (const name of new Set([...entries.keys(), ...durableEntries.keys()])) {
    const path = `${parent}/${name}`
    const node = entries.get(name)
    if (node !== durableEntries.get(name) && among.test(`name ${path}`)) yield `name ${path}`
    if (node?.kind === 'directory') yield* differences(node, path, among)
    if (node?.kind !== 'file' || !among.test(`content ${path}`)) continue
    const bytes = Buffer.alloc(node.image.sizeBytes)
    node.image.read(bytes, 0)
    if (!bytes.equals(node.image.durableBytes())) yield `content ${path}`
  }
}

/**
 * From now on, notes what is {@link unflushed} as each such call begins. A rename has its old path.
 * The returned function gives all of it, and throws if there was no such call.
 */
export function unflushedBefore(
  volume: Volume,
  operation: DiskOperation,
  path: RegExp,
  among: RegExp,
): () => string[] {
  const found: string[][] = []
  const { faults } = volume
  const match = faults.match.bind(faults)
  faults.match = (called, calledPath) => {
    if (called === operation && path.test(calledPath)) found.push(unflushed(volume, among))
    return match(called, calledPath)
  }
  return () => {
    if (found.length === 0) throw new Error(`There was no ${operation} of ${path}`)
    return found.flat()
  }
}
