/**
 * A simulated file lock and its stamp, which identifies the holder (`foundation/io/lock/dir-lock.ts`). The
 * stamp belongs to the directory without being one of its files. No injected fault affects a check
 * of the stamp, because the real check ignores disk errors.
 */
import { DiskError } from '#foundation/io'
import type { FileLock, Stamp } from '#foundation/io'
import type { Actor, Owned } from '../core/timeline.ts'
import type { DiskGate } from './disk-gate.ts'
import type { DirectoryNode, FileNode } from './names.ts'

const holders = new WeakMap<DirectoryNode, { process: Actor; leaseMs: number; stamp: Stamp }>()

/** Locks `node`, the file at `path`, or throws LOCKED. */
export function lockFile({ process, volume }: DiskGate, path: string, node: FileNode): FileLock {
  if (volume.hasFileLocks && volume.locks.has(node)) {
    throw new DiskError('LOCKED', 'lock', path, new Error('another process holds it'))
  }
  const held: Owned = {
    die: () => {
      if (volume.locks.get(node) === held) volume.locks.delete(node)
    },
  }
  volume.locks.set(node, held)
  process.own(held)
  const release = (): void => {
    held.die(false)
    process.disown(held)
  }
  if (!volume.hasLockStamps) return release

  const { world, name } = process
  const { directory } = volume.find(path, 'lock')
  const isHeld = (): boolean => volume.node(path) === node
  const stamp: Stamp = {
    write(leaseMs) {
      const earlier = holders.get(directory)
      holders.set(directory, { process, leaseMs, stamp })
      return earlier === undefined || earlier.process.isDead ? 0 : earlier.leaseMs
    },
    isOurs: () => holders.get(directory)?.stamp === stamp,
    async checkAsync() {
      // The worst case: the answer is as old as it can be.
      const answer = { isHeld: isHeld(), isOurs: stamp.isOurs() }
      await stamp.sleep(volume.lockCheckMs)
      return answer
    },
    remove: async () => void holders.delete(directory),
    nowMs: () => world.nowMs,
    sleep: (delayMs) =>
      new Promise((resolve) => void world.schedule(delayMs, `lock ${name}`, resolve, process)),
  }
  return Object.assign(release, { isHeld, stamp })
}
