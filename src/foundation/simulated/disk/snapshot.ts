/** A copy of a directory tree at one moment, as a file system, a hypervisor or a cloud takes it. */
import { DirectoryNode, FileNode } from './names.ts'
import type { Node } from './names.ts'

/**
 * - `files`: what programs see, as if the file system had been frozen for the snapshot.
 * - `device`: only what is synced, as after the worst power cut.
 */
export type SnapshotView = 'files' | 'device'

/** It never changes, so it can be restored many times and on any machine. */
export interface DiskSnapshot {
  /** The directory that it shows. */
  readonly path: string
  readonly tree: DirectoryNode
}

/** A copy that shares nothing with `directory`, and in which everything is synced. */
export function copyTree(directory: DirectoryNode, view: SnapshotView): DirectoryNode {
  const copy = new DirectoryNode()
  copy.modifiedMs = directory.modifiedMs
  for (const [name, node] of view === 'files' ? directory.entries : directory.durableEntries) {
    const child: Node = node.kind === 'file' ? copyFile(node, view) : copyTree(node, view)
    copy.entries.set(name, child)
    copy.durableEntries.set(name, child)
  }
  return copy
}

function copyFile({ image, modifiedMs }: FileNode, view: SnapshotView): FileNode {
  const bytes = view === 'device' ? image.durableBytes() : Buffer.alloc(image.sizeBytes)
  if (view === 'files') image.read(bytes, 0)
  const copy = new FileNode()
  copy.modifiedMs = modifiedMs
  copy.linkCount = 1
  copy.image.write(bytes, 0)
  copy.image.completeSync(copy.image.beginSync())
  return copy
}
